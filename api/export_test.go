package api

var RouteTable = new(Server).routeTable

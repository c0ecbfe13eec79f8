package api

var RouteTable = routeTable

# An application on port 3000, protected by three Holdfast nodes. Needs Traefik 3.7 or later. See docs/forward-auth.md.
#
#   traefik --configFile traefik.yml
entryPoints:
  web:
    address: ":8000"
    http:
      middlewares: [holdfast-guard@file] # for every router, with or without the check
      sanitizePath: false # the guard rejects the paths that Traefik would rewrite
  # forwardAuth can call only one address. It calls this one, which spreads the checks over the nodes that are up.
  holdfast:
    address: "127.0.0.1:8001"
    forwardedHeaders:
      trustedIPs: [127.0.0.1]
      notAppendXForwardedFor: true # otherwise, the nodes would take every visitor for 127.0.0.1

providers:
  file:
    filename: routes.yml

global:
  checkNewVersion: false

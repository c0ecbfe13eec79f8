# An application on port 3000, protected by three Holdfast nodes. Needs Traefik 3. See docs/forward-auth.md.
#
#   traefik --configFile traefik.yml
entryPoints:
  web:
    address: ":8000"
  # forwardAuth can call only one address. It calls this one, which spreads the checks over the nodes that are up.
  holdfast:
    address: "127.0.0.1:8001"
    forwardedHeaders:
      trustedIPs: [127.0.0.1]

providers:
  file:
    filename: routes.yml

global:
  checkNewVersion: false

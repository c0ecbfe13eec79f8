http:
  routers:
    wiki:
      entryPoints: [web]
      rule: PathPrefix(`/`)
      middlewares: [wiki]
      service: wiki
    wiki-admin:
      entryPoints: [web]
      rule: PathPrefix(`/admin`)
      middlewares: [wiki-admin]
      service: wiki

    # These two routers serve all applications.
    holdfast-login:
      entryPoints: [web]
      rule: Path(`/auth/login`) || Path(`/auth/callback`) || Path(`/auth/logout`)
      priority: 10000
      middlewares: [holdfast-retry]
      service: holdfast
    holdfast-check:
      entryPoints: [holdfast]
      rule: Path(`/auth/check`)
      middlewares: [holdfast-retry]
      service: holdfast

  middlewares:
    wiki:
      forwardAuth: &check
        address: http://127.0.0.1:8001/auth/check?app=wiki
        trustForwardHeader: false
        # These headers replace the visitor's own. Delete Authorization if the application uses that header itself.
        authResponseHeaders:
          - X-Auth-Request-User
          - X-Auth-Request-Email
          - X-Auth-Request-Groups
          - X-Auth-Request-Tenant
          - X-Auth-Request-Access-Token
          - Authorization
          - Cookie
    wiki-admin:
      forwardAuth:
        <<: *check
        address: http://127.0.0.1:8001/auth/check?app=wiki&groups=admins
    holdfast-retry:
      retry:
        attempts: 4

  services:
    wiki:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:3000
    holdfast:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:8081
          - url: http://127.0.0.1:8082
          - url: http://127.0.0.1:8083
        healthCheck: {path: /readyz, interval: 500ms, timeout: 2s}
        serversTransport: holdfast

  serversTransports:
    holdfast:
      forwardingTimeouts: {dialTimeout: 300ms, idleConnTimeout: 2s}

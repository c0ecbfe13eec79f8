# The Service "wiki", protected by the Service "holdfast" in the namespace "default". It needs no snippets. See docs/ingress.md.
#
# NOT RUN with the controller: the tests run plain nginx with the directives that ingress-nginx 1.15 renders for these annotations.
# The controller logs whole URLs, including a login's code. Its error log can't leave them out.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: wiki
  annotations:
    nginx.ingress.kubernetes.io/auth-url: http://holdfast.default.svc.cluster.local:8080/auth/check?proxy=ingress-nginx&app=wiki
    nginx.ingress.kubernetes.io/auth-signin: https://wiki.example.com/auth/login?proxy=ingress-nginx&rd=$escaped_request_uri
    # These headers replace the visitor's own. Delete Authorization if the application uses that header itself. The check never sends
    # HTTP2-Settings, so this removes it: after an upgrade to HTTP/2, a visitor could send requests that nginx doesn't see.
    nginx.ingress.kubernetes.io/auth-response-headers: >-
      X-Auth-Request-User, X-Auth-Request-Email, X-Auth-Request-Groups, X-Auth-Request-Tenant, X-Auth-Request-Access-Token,
      X-Auth-Request-Preferred-Username, X-Auth-Request-Claim-1, X-Auth-Request-Claim-2, X-Auth-Request-Claim-3, X-Auth-Request-Claim-4,
      X-Forwarded-User, X-Forwarded-Email, X-Forwarded-Groups, X-Forwarded-Preferred-Username, X-Forwarded-Access-Token,
      Remote-User, Remote-Email, Remote-Groups, Remote-Name, X-Remote-User, X-WebAuth-User, X-WebAuth-Email,
      X-Authentik-Username, X-Authentik-Email, X-Authentik-Groups,
      X-Auth-Request-Redirect, HTTP2-Settings, Authorization, Cookie
    # The check's response repeats the visitor's cookies, and can include an access token.
    nginx.ingress.kubernetes.io/proxy-buffer-size: 128k
    nginx.ingress.kubernetes.io/proxy-busy-buffers-size: 128k
spec:
  ingressClassName: nginx
  tls: [{hosts: [wiki.example.com], secretName: wiki-tls}]
  rules:
    - host: wiki.example.com
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: wiki, port: {number: 80}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: wiki-admin
  annotations:
    # This makes every path of the host a pattern that ignores case, as many applications do, and that is open at its end, whatever its
    # pathType. So end each exempt path with "$" or "/": otherwise, /health also exempts /health-records.
    nginx.ingress.kubernetes.io/use-regex: "true"
    nginx.ingress.kubernetes.io/auth-url: http://holdfast.default.svc.cluster.local:8080/auth/check?proxy=ingress-nginx&app=wiki&groups=admins
    nginx.ingress.kubernetes.io/auth-signin: https://wiki.example.com/auth/login?proxy=ingress-nginx&rd=$escaped_request_uri
    nginx.ingress.kubernetes.io/auth-response-headers: >-
      X-Auth-Request-User, X-Auth-Request-Email, X-Auth-Request-Groups, X-Auth-Request-Tenant, X-Auth-Request-Access-Token,
      X-Auth-Request-Preferred-Username, X-Auth-Request-Claim-1, X-Auth-Request-Claim-2, X-Auth-Request-Claim-3, X-Auth-Request-Claim-4,
      X-Forwarded-User, X-Forwarded-Email, X-Forwarded-Groups, X-Forwarded-Preferred-Username, X-Forwarded-Access-Token,
      Remote-User, Remote-Email, Remote-Groups, Remote-Name, X-Remote-User, X-WebAuth-User, X-WebAuth-Email,
      X-Authentik-Username, X-Authentik-Email, X-Authentik-Groups,
      X-Auth-Request-Redirect, HTTP2-Settings, Authorization, Cookie
    nginx.ingress.kubernetes.io/proxy-buffer-size: 128k
    nginx.ingress.kubernetes.io/proxy-busy-buffers-size: 128k
spec:
  ingressClassName: nginx
  tls: [{hosts: [wiki.example.com], secretName: wiki-tls}]
  rules:
    - host: wiki.example.com
      http:
        paths:
          - path: /admin
            pathType: ImplementationSpecific
            backend: {service: {name: wiki, port: {number: 80}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: wiki-login
  annotations:
    nginx.ingress.kubernetes.io/use-regex: "true"
    nginx.ingress.kubernetes.io/proxy-buffer-size: 32k # a redirect to the provider can carry an ID token
    nginx.ingress.kubernetes.io/proxy-busy-buffers-size: 32k
    # The provider's code works only once. These limits leave time to skip a dead node, but not to repeat a callback that has stalled.
    nginx.ingress.kubernetes.io/proxy-next-upstream: error timeout
    nginx.ingress.kubernetes.io/proxy-next-upstream-timeout: "2"
    nginx.ingress.kubernetes.io/proxy-connect-timeout: "1"
spec:
  ingressClassName: nginx
  tls: [{hosts: [wiki.example.com], secretName: wiki-tls}]
  rules:
    - host: wiki.example.com
      http:
        paths:
          - path: /auth/(login|callback|logout)$
            pathType: ImplementationSpecific
            backend: {service: {name: holdfast, port: {name: http}}}
---
# This removes a visitor's identity headers on paths without a check. It takes effect once the controller's ConfigMap has
# "proxy-set-headers: default/holdfast-headers".
apiVersion: v1
kind: ConfigMap
metadata:
  name: holdfast-headers
data:
  X-Auth-Request-User: ""
  X-Auth-Request-Email: ""
  X-Auth-Request-Groups: ""
  X-Auth-Request-Tenant: ""
  X-Auth-Request-Access-Token: ""
  X-Auth-Request-Preferred-Username: ""
  X-Auth-Request-Claim-1: ""
  X-Auth-Request-Claim-2: ""
  X-Auth-Request-Claim-3: ""
  X-Auth-Request-Claim-4: ""
  X-Forwarded-User: ""
  X-Forwarded-Email: ""
  X-Forwarded-Groups: ""
  X-Forwarded-Preferred-Username: ""
  X-Forwarded-Access-Token: ""
  Remote-User: ""
  Remote-Email: ""
  Remote-Groups: ""
  Remote-Name: ""
  X-Remote-User: ""
  X-WebAuth-User: ""
  X-WebAuth-Email: ""
  X-Authentik-Username: ""
  X-Authentik-Email: ""
  X-Authentik-Groups: ""
  HTTP2-Settings: ""

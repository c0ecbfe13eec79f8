# Values that turn on forward authentication in the Helm chart. See docs/ingress.md.
trustedProxies: [192.0.2.0/24] # the addresses of the ingress controller's pods
extraArgs:
  - --auth-apps=wiki=https://wiki.example.com
  - --auth-oidc-issuer=https://sso.example.com/realms/example
  - --auth-oidc-client-id=holdfast
  - --auth-oidc-secret-file=/etc/holdfast-oidc/oidc.secret
  - --auth-allow=staff
  - --auth-groups=admins
  - --auth-confirm-interval=5m
extraVolumes:
  - {name: oidc, secret: {secretName: holdfast-oidc, defaultMode: 288}} # 0440
extraVolumeMounts:
  - {name: oidc, mountPath: /etc/holdfast-oidc, readOnly: true}

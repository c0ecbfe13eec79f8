image: {repository: registry.example.com/holdfast, digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
tls: {secretName: holdfast-tls}
serviceMonitor: {enabled: true}
redis: {enabled: false}
console: {enabled: false}
networkPolicy: {enabled: false}
podDisruptionBudget: {enabled: false}
podAntiAffinity: soft

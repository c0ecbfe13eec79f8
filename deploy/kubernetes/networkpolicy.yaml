# Only nodes may connect to the ports between nodes. These ports require mutual TLS or encrypted gossip anyway.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast
  labels:
    app.kubernetes.io/name: holdfast
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: holdfast}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http, protocol: TCP}
        - {port: redis, protocol: TCP}
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: holdfast}
      ports:
        - {port: cluster, protocol: TCP}
        - {port: gossip-tcp, protocol: TCP}
        - {port: gossip-udp, protocol: UDP}

# For clients. Contains only nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: holdfast
  labels:
    app.kubernetes.io/name: holdfast
spec:
  type: ClusterIP
  selector: {app.kubernetes.io/name: holdfast}
  ports:
    - {name: http, port: 8080, targetPort: http}
    - {name: redis, port: 6379, targetPort: redis}
---
# For the connections between nodes. Contains all nodes, because a node is not ready before it has found the others.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-nodes
  labels:
    app.kubernetes.io/component: nodes
    app.kubernetes.io/name: holdfast
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: holdfast}
  ports:
    - {name: http, port: 8080, targetPort: http}
    - {name: cluster, port: 7001, targetPort: cluster}
    - {name: gossip-tcp, port: 7101, targetPort: gossip-tcp, protocol: TCP}
    - {name: gossip-udp, port: 7101, targetPort: gossip-udp, protocol: UDP}
---
# An address that leads to some node and never changes. After a restart of all pods, the nodes find each other through it, while
# the DNS cache still has their former addresses.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-join
  labels:
    app.kubernetes.io/name: holdfast
spec:
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: holdfast}
  ports:
    - {name: gossip-tcp, port: 7101, targetPort: gossip-tcp, protocol: TCP}

# README.md explains these values. Helm refuses names that are not in this file.

image:
  repository: "" # required: the image in your registry, such as registry.example.com/holdfast
  tag: "" # default: the version of the chart
  digest: "" # sha256:…, takes precedence over the tag
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of secrets

fullnameOverride: "" # default: the release's name, with -holdfast if that is not a part of it

replicas: 3
bootstrapExpect: 3 # how many empty nodes begin a new cluster; doesn't follow replicas

existingSecret: "" # with cluster.key; default: NAME-keys

tls:
  secretName: "" # of the type kubernetes.io/tls; turns on HTTPS, and TLS on the Redis port
trustedProxies: [] # addresses of the ingress controller's pods, such as 192.0.2.0/24

redis:
  enabled: true
console:
  enabled: true

extraArgs: [] # further flags of holdfast server, such as --idle-timeout=2h
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

persistence:
  size: 10Gi # can't be changed by an upgrade, see README.md
  storageClass: "" # default: the cluster's default class; "-" for volumes without a class
backups:
  volume: {} # such as {persistentVolumeClaim: {claimName: holdfast-backups}}
  schedule: 30m
  keep: 96

resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 2Gi}

service:
  type: ClusterIP
  annotations: {}
ingress:
  enabled: false
  className: ""
  annotations: {}
  hosts: [] # host names
  tlsSecretName: "" # the certificate for these hosts

networkPolicy:
  enabled: true
podDisruptionBudget:
  enabled: true
serviceMonitor:
  enabled: false # needs the Prometheus Operator
  interval: 15s
  labels: {} # those that your Prometheus selects
prometheusRule:
  enabled: false # needs the Prometheus Operator
  labels: {}

annotations: {} # of the StatefulSet
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {} # replaces the rule that no two nodes share a machine
topologySpreadConstraints: [] # replaces the rule that nodes are spread over the zones
priorityClassName: ""
serviceAccountName: ""
terminationGracePeriodSeconds: 60
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# README.md explains these values. Helm refuses names that are not in this file.

image:
  repository: "" # required: the image in your registry, such as registry.example.com/holdfast
  tag: "" # default: the version of the chart
  digest: "" # sha256:…, takes precedence over the tag
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of secrets

fullnameOverride: "" # default: the release's name, with -holdfast if that is not a part of it

replicas: 3
bootstrapExpect: null # how many empty nodes form a new cluster; default: replicas

existingSecret: "" # with cluster.key; default: NAME-keys

tls:
  secretName: "" # of the type kubernetes.io/tls; turns on HTTPS, and TLS on the Redis port
  optional: false # also accept clients without TLS, while they switch
trustedProxies: [] # addresses of the ingress controller's pods, such as 192.0.2.0/24

redis:
  enabled: true
console:
  enabled: true

extraArgs: [] # further flags of holdfast server, such as --idle-timeout=2h
extraEnv: []
envFrom: []
extraEnvFrom: [] # the same as envFrom
extraContainers: []
initContainers: []
extraInitContainers: [] # the same as initContainers
extraVolumes: []
extraVolumeMounts: []

persistence:
  size: 10Gi # can't be changed by an upgrade, see README.md
  storageClass: "" # default: the cluster's default class; "-" for volumes without a class
  annotations: {} # of the claims; can't be changed by an upgrade
backups:
  volume: {} # such as {persistentVolumeClaim: {claimName: holdfast-backups}}
  schedule: 30m
  keep: 96

resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 2Gi}

# The chart adds the request to each probe. To leave one out, set enabled: false.
startupProbe:
  periodSeconds: 2
  failureThreshold: 900 # half an hour, for a slow disk: a node that is ended while it reads its data begins again
livenessProbe:
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 1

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
  from: [] # who may connect to the HTTP and Redis ports, as in a NetworkPolicy; default: anyone
podDisruptionBudget:
  enabled: true
serviceMonitor:
  enabled: false # needs the Prometheus Operator
  interval: 15s
  labels: {} # those that your Prometheus selects
prometheusRule:
  enabled: false # needs the Prometheus Operator
  labels: {}

commonLabels: {} # of all objects and pods, but not of selectors and claims
annotations: {} # of the StatefulSet
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
podAntiAffinity: hard # no two nodes share a machine; soft allows it, for a trial
affinity: {} # replaces podAntiAffinity
topologySpreadConstraints: [] # replaces the rule that nodes are spread over the zones
priorityClassName: ""
serviceAccount:
  create: false
  name: "" # default with create: the name of the other objects
  annotations: {}
serviceAccountName: "" # the same as serviceAccount.name
terminationGracePeriodSeconds: 60
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

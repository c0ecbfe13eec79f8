global: {region: north}
enabled: true
image: {repository: registry.example.com/holdfast, tag: "1.10", pullPolicy: Always, pullSecrets: [registry]}
replicas: 5
existingSecret: vault-keys
tls: {secretName: holdfast-tls, optional: true}
trustedProxies: [192.0.2.0/25, "2001:db8::/64"]
extraArgs: ["--idle-timeout=30m", "--protected-keys=role, plan"]
extraEnv: [{name: HOLDFAST_TRACE_ENDPOINT, value: "http://collector.example.com:4318"}]
extraVolumes: [{name: groups, configMap: {name: groups}}]
extraVolumeMounts: [{name: groups, mountPath: /etc/groups}]
persistence: {storageClass: fast, annotations: {example.com/backup: "true"}}
backups: {volume: {persistentVolumeClaim: {claimName: backups}}}
resources: {limits: {memory: 1.5Gi, cpu: 2}}
service: {type: LoadBalancer, annotations: {example.com/internal: "true"}}
ingress: {enabled: true, className: nginx, annotations: {nginx.ingress.kubernetes.io/backend-protocol: HTTPS}, hosts: [sessions.example.com], tlsSecretName: sessions-tls}
serviceMonitor: {enabled: true, labels: {release: prometheus}}
prometheusRule: {enabled: true, labels: {release: prometheus}}
annotations: {example.com/team: web}
podAnnotations: {example.com/scrape: "false"}
podLabels: {team: web, app.kubernetes.io/name: other}
nodeSelector: {disk: ssd}
tolerations: [{key: dedicated, operator: Exists}]
affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [ssd]}]}]}}}
topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {team: web}}}]
priorityClassName: important
serviceAccount: {create: true, annotations: {example.com/role: sessions}}
commonLabels: {owner: shop, app.kubernetes.io/name: other}
envFrom: [{secretRef: {name: settings}}]
extraContainers: [{name: proxy, image: registry.example.com/proxy}]
initContainers: [{name: prepare, image: registry.example.com/prepare}]
livenessProbe: {failureThreshold: 12, enabled: true}
networkPolicy: {from: [{namespaceSelector: {matchLabels: {team: web}}}]}
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}

{{- $name := include "holdfast.name" . -}}
{{- $replicas := int .Values.replicas -}}
{{- $follows := kindIs "invalid" .Values.bootstrapExpect -}}
{{- $expect := ternary $replicas (int .Values.bootstrapExpect) $follows -}}
{{- $running := int ((lookup "apps/v1" "StatefulSet" .Release.Namespace $name).spec).replicas -}}
{{- if and $replicas (gt $running $replicas) -}}
{{- fail (printf "replicas is %d, but %d nodes are running, and stopping some would leave them as voters: set replicas: %d. To shrink the cluster, run scale.sh first" $replicas $running $running) -}}
{{- end -}}
{{- if and $replicas (lt $replicas $expect) -}}
{{- fail (printf "replicas is %d, but a new cluster waits for %d nodes: also set bootstrapExpect=%d, or 0 if the cluster exists" $replicas $expect $replicas) -}}
{{- end -}}
{{- if and (eq $expect 1) (gt $replicas 1) -}}
{{- fail "with bootstrapExpect=1, each new node would begin a cluster of its own: set it to 0 to add nodes to the one that runs, or to replicas for a new cluster" -}}
{{- end -}}
# {{ if eq $replicas 3 }}Three nodes{{ else }}Nodes{{ end }}, each with its own disk. README.md describes the required secret and explains the settings.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{ include "holdfast.meta" (list . dict) }}
  {{- with .Values.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ $replicas }}
  # Start all nodes at the same time, because none is ready before there is a quorum. Updates are still made one by one.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  # An update continues with the next node when the current one has been ready for this many seconds.
  minReadySeconds: 10
  selector:
    matchLabels: {{ include "holdfast.labels" . }}
  template:
    metadata:
      labels: {{- include "holdfast.labels" . | fromYaml | mergeOverwrite (deepCopy .Values.commonLabels) (deepCopy .Values.podLabels) | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      # A node needs up to 40 s to stop: drain-wait (10s), twice drain-timeout (10s), and 10 s to close its files.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with include "holdfast.serviceAccount" . }}
      serviceAccountName: {{ . }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else if eq .Values.podAntiAffinity "soft" }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "holdfast.labels" . }}
        {{- else }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "holdfast.labels" . }}
        {{- end }}
      topologySpreadConstraints:
        {{- if .Values.topologySpreadConstraints }}
        {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
        {{- else }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "holdfast.labels" . }}
        {{- end }}
      {{- with concat .Values.initContainers .Values.extraInitContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: holdfast
          image: {{ include "holdfast.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - server
            # A folder below the mount point, because the user that runs the node does not own the mount point.
            - --data-dir=/var/lib/holdfast/data
            - --http-addr=:8080
            {{- if .Values.redis.enabled }}
            # For applications that keep their sessions in Redis.
            - --redis-addr=:6379
            # The name that Sentinel clients get. It resolves in every namespace.
            - --redis-advertise-addr=$(HOLDFAST_NODE_ID).{{ $name }}-nodes.$(POD_NAMESPACE).svc:6379
            {{- end }}
            {{- if .Values.console.enabled }}
            # The web console: kubectl port-forward {{ $name }}-0 7610, then open http{{ if .Values.tls.secretName }}s{{ end }}://127.0.0.1:7610
            - --console-addr=127.0.0.1:7610
            {{- end }}
            - --cluster-addr=:7001
            - --advertise-addr=$(HOLDFAST_NODE_ID).{{ $name }}-nodes:7001
            - --gossip-addr=[$(POD_IP)]:7101 # the brackets are for IPv6, and do no harm with IPv4
            - --join={{ $name }}-nodes:7101,{{ $name }}-join:7101
            # A new cluster forms with exactly this many nodes. An existing cluster ignores it.
            - --bootstrap-expect={{ ternary "$(BOOTSTRAP_EXPECT)" $expect $follows }}
            # After scaling down and up again, a pod gets its old volume, but the cluster no longer accepts the data on
            # it. With this flag, the node deletes the data and joins again.
            - --when-removed=rejoin
            - --cluster-key-file=/etc/holdfast/cluster.key
            - --keys-file=/etc/holdfast/keys.json
            # Replaces a preStop hook: the node continues to serve until proxies and controllers know that the pod is
            # ending.
            - --drain-wait=10s
            - --drain-timeout=10s
            {{- if .Values.tls.secretName }}
            - --tls-cert=/etc/holdfast-https/tls.crt
            - --tls-key=/etc/holdfast-https/tls.key
            {{- if .Values.tls.optional }}
            - --tls-optional
            {{- end }}
            {{- end }}
            {{- with .Values.trustedProxies }}
            # The addresses of the ingress controller's pods. Without this, all clients seem to have the same address and
            # share the rate limits.
            - --trusted-proxies={{ join "," . }}
            {{- end }}
            {{- if .Values.backups.volume }}
            - --snapshot-dir=/var/backups/holdfast
            - --snapshot-schedule={{ .Values.backups.schedule }}
            - --snapshot-keep={{ .Values.backups.keep }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: HOLDFAST_NODE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            {{- if $follows }}
            - name: BOOTSTRAP_EXPECT
              valueFrom: {configMapKeyRef: {name: {{ $name }}-bootstrap, key: expect}}
            {{- end }}
            {{- with include "holdfast.memory" . }}
            # 90 % of the memory limit: near it, Go collects garbage more often.
            - name: GOMEMLIMIT
              value: {{ . | quote }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with concat .Values.envFrom .Values.extraEnvFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            {{- if .Values.redis.enabled }}
            - {name: redis, containerPort: 6379}
            {{- end }}
            - {name: cluster, containerPort: 7001}
            - {name: gossip-tcp, containerPort: 7101, protocol: TCP}
            - {name: gossip-udp, containerPort: 7101, protocol: UDP}
          # Check only whether the process answers. A probe that depends on the quorum would make the kubelet restart the
          # nodes that the cluster is waiting for.
          {{- range $probe := list "startupProbe" "livenessProbe" "readinessProbe" }}
          {{- $values := get $.Values $probe }}
          {{- if and $values (ne (toString $values.enabled) "false") }}
          {{ $probe }}: {{- include "holdfast.probe" (list $ (ternary "/readyz" "/livez" (eq $probe "readinessProbe")) $values) | nindent 12 }}
          {{- end }}
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: keys, mountPath: /etc/holdfast, readOnly: true}
            {{- if .Values.tls.secretName }}
            - {name: https, mountPath: /etc/holdfast-https, readOnly: true}
            {{- end }}
            {{- if .Values.backups.volume }}
            # Each node has its own folder, also on a volume that all share.
            - {name: backups, mountPath: /var/backups/holdfast, subPathExpr: $(HOLDFAST_NODE_ID)}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: keys
          secret: {secretName: {{ include "holdfast.secret" . }}, defaultMode: 0440}
        {{- with .Values.tls.secretName }}
        - name: https
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.backups.volume }}
        - name: backups
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  # Kubernetes refuses every change below this line. So nothing here may depend on the version of the chart.
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- with .Values.persistence.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}

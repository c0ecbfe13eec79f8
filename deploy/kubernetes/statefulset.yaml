# Three nodes, each with its own disk. README.md describes the required secret and explains the settings.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
  labels:
    app.kubernetes.io/name: holdfast
spec:
  serviceName: holdfast-nodes
  replicas: 3
  # Start all nodes at the same time, because none is ready before there is a quorum. Updates are still made one by one.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  # An update continues with the next node when the current one has been ready for this many seconds.
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: holdfast}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: holdfast
    spec:
      # A node needs up to 40 s to stop: drain-wait (10s), twice drain-timeout (10s), and 10 s to close its files.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: holdfast}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: holdfast}
      containers:
        - name: holdfast
          image: registry.example.com/holdfast:dev
          imagePullPolicy: IfNotPresent
          args:
            - server
            # A folder below the mount point, because the user that runs the node does not own the mount point.
            - --data-dir=/var/lib/holdfast/data
            - --http-addr=:8080
            # For applications that keep their sessions in Redis.
            - --redis-addr=:6379
            # The name that Sentinel clients get. It resolves in every namespace.
            - --redis-advertise-addr=$(HOLDFAST_NODE_ID).holdfast-nodes.$(POD_NAMESPACE).svc:6379
            # The web console: kubectl port-forward holdfast-0 7610, then open http://127.0.0.1:7610
            - --console-addr=127.0.0.1:7610
            - --cluster-addr=:7001
            - --advertise-addr=$(HOLDFAST_NODE_ID).holdfast-nodes:7001
            - --gossip-addr=[$(POD_IP)]:7101 # the brackets are for IPv6, and do no harm with IPv4
            - --join=holdfast-nodes:7101,holdfast-join:7101
            # A new cluster forms with exactly this many nodes. An existing cluster ignores it.
            - --bootstrap-expect=3
            # After scaling down and up again, a pod gets its old volume, but the cluster no longer accepts the data on
            # it. With this flag, the node deletes the data and joins again.
            - --when-removed=rejoin
            - --cluster-key-file=/etc/holdfast/cluster.key
            - --keys-file=/etc/holdfast/keys.json
            # Replaces a preStop hook: the node continues to serve until proxies and controllers know that the pod is
            # ending.
            - --drain-wait=10s
            - --drain-timeout=10s
            # The addresses of the ingress controller's pods. Without this, all clients seem to have the same address and
            # share the rate limits.
            - --trusted-proxies=192.0.2.0/24
          env:
            - name: HOLDFAST_NODE_ID
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            # 90 % of the memory limit: near it, Go collects garbage more often.
            - name: GOMEMLIMIT
              value: "1932735283"
          ports:
            - {name: http, containerPort: 8080}
            - {name: redis, containerPort: 6379}
            - {name: cluster, containerPort: 7001}
            - {name: gossip-tcp, containerPort: 7101, protocol: TCP}
            - {name: gossip-udp, containerPort: 7101, protocol: UDP}
          # Check only whether the process answers. A probe that depends on the quorum would make the kubelet restart the
          # nodes that the cluster is waiting for.
          startupProbe:
            failureThreshold: 900
            httpGet:
              path: /livez
              port: http
              scheme: HTTP
            periodSeconds: 2
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /livez
              port: http
              scheme: HTTP
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            failureThreshold: 1
            httpGet:
              path: /readyz
              port: http
              scheme: HTTP
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: keys, mountPath: /etc/holdfast, readOnly: true}
      volumes:
        - name: keys
          secret: {secretName: holdfast-keys, defaultMode: 0440}
  # Kubernetes refuses every change below this line. So nothing here may depend on the version of the chart.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}

# Sends an encrypted backup to S3 every 30 minutes. If the chart's networkPolicy.from is set, add these pods to it.
apiVersion: batch/v1
kind: CronJob
metadata: {name: holdfast-backup}
spec:
  schedule: "*/30 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 7200
      backoffLimit: 2
      template:
        metadata:
          labels: {app.kubernetes.io/name: holdfast-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {runAsNonRoot: true, runAsUser: 65532, seccompProfile: {type: RuntimeDefault}}
          volumes: [{name: backup, emptyDir: {}}]
          initContainers:
            - name: save
              image: registry.example.com/holdfast:dev
              args: [snapshot, save, "--encrypt-to=$(BACKUP_PUBLIC_KEY)", /backup/backup.age]
              envFrom: &settings [{secretRef: {name: holdfast-backup}}]
              volumeMounts: &mounts [{name: backup, mountPath: /backup}]
              securityContext: &restricted {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          containers:
            - name: upload
              image: rclone/rclone:1
              command:
                - sh
                - -c
                - |
                  # rclone would take any other target for a folder in this pod, and report success.
                  echo "$BACKUP_TO" | grep -Eq "^(/|[^/]*:)" || { echo "BACKUP_TO must be an rclone remote, such as :s3:BUCKET, or an absolute path" >&2; exit 2; }
                  rclone moveto /backup/backup.age "$BACKUP_TO/$(date -u +%Y%m%dT%H%M%SZ).archive.age"
              envFrom: *settings
              volumeMounts: *mounts
              securityContext: *restricted

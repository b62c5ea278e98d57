{{- /* It runs after each upgrade too, because the first installation may have failed before its hook. */}}
{{- if .Values.keepers.enabled }}
apiVersion: batch/v1
kind: Job
metadata:
  name: kaiku-founding
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 900
  template:
    spec:
      restartPolicy: Never
      {{- include "kaiku.pod" (dict "root" . "role" .Values.keepers) | nindent 6 }}
      containers:
        - name: kaiku
          image: {{ include "kaiku.image" . }}
          command: [bash, -euc]
          args:
            - |
              # Only a new installation has this entry, so the keepers of an earlier one keep their order.
              [ -e /run/kaiku-keepers/founding ] || exit 0
              # Founding needs all keepers to respond, and is refused if one of them has a group.
              until kaiku group status --json 2>&1 | grep -qi '"role":"member"' || kaiku group found; do sleep 5; done
          env:
            - {name: KAIKU_ADMIN, value: "kaiku-keeper-0.kaiku-keeper:9464"}
            - {name: KAIKU_ADMIN_TOKEN_FILE, value: /run/kaiku/admin.token}
          resources:
            requests: {cpu: 50m, memory: 128Mi}
            limits: {memory: 256Mi}
          {{- include "kaiku.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: manifest, mountPath: /run/kaiku-keepers, readOnly: true}
            - {name: secrets, mountPath: /run/kaiku, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: manifest
          configMap: {name: kaiku-keepers}
        - name: secrets
          secret: {secretName: kaiku, defaultMode: 0440}
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 64Mi}
{{- end }}

{{- define "kaiku.foundingPod" -}}
metadata:
  labels: {app.kubernetes.io/component: kaiku-founding}
spec:
  restartPolicy: Never
  serviceAccountName: kaiku-founding
  {{- include "kaiku.pod" (dict "root" . "role" .Values.keepers) | nindent 2 }}
  containers:
    - name: kaiku
      image: {{ include "kaiku.image" . }}
      workingDir: /run
      command: [bash, -c]
      args:
        - |
          {{- .Files.Get "found-group" | trim | nindent 10 }}
      env:
        - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        - {name: KAIKU_ADMIN, value: "kaiku-keeper-0.kaiku-keeper:9464"}
        - {name: KAIKU_ADMIN_TOKEN_FILE, value: /run/kaiku/admin.token}
      resources:
        requests: {cpu: 50m, memory: 128Mi}
        limits: {memory: 256Mi}
      {{- include "kaiku.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - {name: permit, mountPath: /run/kaiku-founding, readOnly: true}
        - {name: account, mountPath: /run/kaiku-account, readOnly: true}
        - {name: secrets, mountPath: /run/kaiku, readOnly: true}
        - {name: tmp, mountPath: /tmp}
  volumes:
    - name: permit
      projected:
        sources:
          # This makes the pod wait for create-identities, which creates the manifest after the permit.
          - configMap: {name: kaiku-keepers}
          - configMap: {name: kaiku-founding, optional: true}
    - name: account
      projected:
        sources:
          - serviceAccountToken: {path: token}
          - configMap: {name: kube-root-ca.crt}
    - name: secrets
      secret: {secretName: kaiku, defaultMode: 0440}
    - name: tmp
      emptyDir: {medium: Memory, sizeLimit: 64Mi}
{{- end }}

{{- if and .Values.keepers.enabled (not .Values.keepers.lone) }}
{{- $pod := include "kaiku.foundingPod" . }}
{{- /* create-identities grants its only right, so that an upgrade needs no right to create roles. */}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kaiku-founding
automountServiceAccountToken: false
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* `kubectl apply` ignores hooks, and cannot change the pod of a job. */}}
  name: kaiku-founding-{{ sha256sum $pod | trunc 8 }}
  annotations:
    {{- /* It runs after each upgrade too, because the first installation may have failed before its hook. */}}
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  activeDeadlineSeconds: 900
  ttlSecondsAfterFinished: 86400
  template:
    {{- $pod | nindent 4 }}
{{- end }}

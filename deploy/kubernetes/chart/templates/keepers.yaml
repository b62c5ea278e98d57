{{- if .Values.keepers.enabled }}
{{- /* A keeper recovers its store before it listens. */}}
{{- $parts := dict "root" . "role" .Values.keepers "replicas" (include "kaiku.keepers" .Values) "seeds" (list "kaiku:4001" "kaiku-keeper:4001") "startSeconds" 300 "service" "keeper" -}}
{{- $_ := set $parts "env" (dict "KAIKU_CONFIG" "/etc/kaiku/keeper.conf" "KAIKU_KEEP" (join " " .Values.keepers.topics)) -}}
{{ include "kaiku.serviceAndBudget" "kaiku-keeper" }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kaiku-keeper
  labels: {app.kubernetes.io/name: kaiku-keeper}
spec:
  serviceName: kaiku-keeper
  replicas: {{ $parts.replicas }} # as in the manifest
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: kaiku-keeper}
  template:
    metadata:
      labels: {app.kubernetes.io/name: kaiku-keeper}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464"} # scrapes need read.token
    spec:
      {{- include "kaiku.pod" $parts | nindent 6 }}
      {{- with .Values.keepers.topologyKey }}
      affinity: # the manifest counts each keeper as a data centre, so no two may share a zone
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            {{- /* A node without the label of its zone would match no rule. */}}
            {{- range list . "kubernetes.io/hostname" | uniq }}
            - topologyKey: {{ . }}
              labelSelector:
                matchLabels: {app.kubernetes.io/name: kaiku-keeper}
            {{- end }}
      {{- end }}
      containers:
        - name: kaiku
          image: {{ include "kaiku.image" . }}
          args: [node, --key, /run/kaiku-keeper.key]
          {{- include "kaiku.credentials" $parts | nindent 10 }}
          env:
            {{- include "kaiku.env" $parts | nindent 12 }}
          {{- include "kaiku.container" $parts | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kaiku}
            - {name: manifest, mountPath: /run/kaiku-keepers, readOnly: true}
            - {name: keys, mountPath: /run/kaiku-keeper.key, subPathExpr: $(POD_NAME).key, readOnly: true} # only this pod's key
            {{- include "kaiku.mounts" $parts | nindent 12 }}
      volumes:
        - name: keys
          secret: {secretName: kaiku-keepers, defaultMode: 0440}
        - name: manifest
          configMap: {name: kaiku-keepers}
        {{- include "kaiku.volumes" $parts | nindent 8 }}
  volumeClaimTemplates:
    - metadata: {name: data} # the data directory, with the events; its storage class must bind in the pod's zone
      spec:
        {{- include "kaiku.claim" .Values.keepers | nindent 8 }}
{{- end }}

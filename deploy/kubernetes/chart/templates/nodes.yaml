{{- /* A node with seeds is ready only while it has a peer, so a single pod must not be its own seed. */}}
{{- $seeds := ternary (list "kaiku:4001") list (or .Values.keepers.enabled (gt (int .Values.nodes.replicas) 1)) }}
{{- $parts := dict "root" . "role" .Values.nodes "replicas" .Values.nodes.replicas "seeds" $seeds "startSeconds" 120 "service" "border" "border" .Values.external.border -}}
{{- $_ := set $parts "env" (dict "KAIKU_TOPIC" (join " " .Values.nodes.topics)) -}}
{{- $nats := .Values.nats | default dict -}}
{{- if $nats.enabled }}{{ $_ = merge $parts.env (include "kaiku.natsEnv" .Values | fromYaml) }}{{ end -}}
{{ include "kaiku.serviceAndBudget" "kaiku" }}
{{- if .Values.networkKey }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: kaiku-network-key
data: {KAIKU_NETWORK_KEY: /run/kaiku/network.key} # the Secrets of the tickets empty it if there is no such key
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kaiku
  labels: {app.kubernetes.io/name: kaiku}
spec:
  serviceName: kaiku
  replicas: {{ .Values.nodes.replicas }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: kaiku}
  template:
    metadata:
      labels: {app.kubernetes.io/name: kaiku}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464"} # scrapes need read.token
    spec:
      {{- include "kaiku.pod" $parts | nindent 6 }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: kaiku}
        {{- end }}
      containers:
        - name: kaiku
          image: {{ include "kaiku.image" . }}
          {{- if $parts.border }}
          args: [node, --border]
          {{- end }}
          {{- include "kaiku.credentials" $parts | nindent 10 }}
          env:
            {{- include "kaiku.env" $parts | nindent 12 }}
          {{- include "kaiku.container" $parts | nindent 10 }}
          volumeMounts:
            - {name: identity, mountPath: /var/lib/kaiku}
            {{- include "kaiku.mounts" $parts | nindent 12 }}
            {{- if $nats.enabled }}
            - {name: nats, mountPath: /run/kaiku-nats, readOnly: true}
            {{- end }}
      volumes:
        {{- include "kaiku.volumes" $parts | nindent 8 }}
        {{- if $nats.enabled }}
        - name: nats
          projected:
            defaultMode: 0440
            sources:
              {{- range list $nats.tokenSecret $nats.certificateSecret | compact | uniq }}
              - secret: {name: {{ quote . }}}
              {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: identity} # the data directory, with the node's key and known peers
      spec:
        {{- include "kaiku.claim" .Values.nodes | nindent 8 }}

{{- if .Values.external.domain }}
{{- $sets := dict "kaiku" .Values.nodes.replicas "kaiku-keeper" (ternary (include "kaiku.keepers" .Values) 0 (not .Values.external.border)) }}
{{- range $set, $replicas := $sets }}
{{- range until (int $replicas) }}
{{- $pod := printf "%s-%d" $set . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-external
  labels: {app.kubernetes.io/name: {{ $set }}-external}
  annotations:
    {{- /* ExternalDNS reads the first name since its release 0.22, and the second one before that. */}}
    external-dns.kubernetes.io/hostname: {{ printf "%s.%s" $pod $.Values.external.domain | quote }}
    external-dns.alpha.kubernetes.io/hostname: {{ printf "%s.%s" $pod $.Values.external.domain | quote }}
    {{- range $name, $value := $.Values.external.annotations }}
    {{ quote $name }}: {{ quote $value }}
    {{- end }}
spec:
  type: {{ $.Values.external.serviceType }}
  {{- if eq $.Values.external.serviceType "LoadBalancer" }}
  externalTrafficPolicy: Local # keeps the addresses of the peers, by which a node limits their connections
  {{- end }}
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $pod }}}
  ports:
    - {name: libp2p, port: 4001} # the admin port stays inside the cluster
{{- end }}
{{- end }}
{{- end }}

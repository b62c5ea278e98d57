{{- /* The variables of a seed that is a NATS gateway. Takes the root's values. */}}
{{- define "kaiku.natsEnv" -}}
KAIKU_NATS: "0.0.0.0:4222"
KAIKU_NATS_WEBSOCKET: "0.0.0.0:8222"
KAIKU_NATS_ORIGIN: {{ join " " .nats.origins | quote }}
KAIKU_NATS_REQUESTS: {{ join " " .nats.requests | quote }}
{{- if .nats.services }}
{{- /* The file of a SPIFFE ID is named after its last segment. */}}
KAIKU_NATS_SERVICE_TOKEN: "{{ range .nats.services }}{{ . }}=/run/kaiku-nats/{{ base . }} {{ end }}"
{{- else }}
KAIKU_NATS_TOKEN_FILE: /run/kaiku-nats/token
{{- end }}
{{- if .nats.certificateSecret }}
KAIKU_NATS_CERTIFICATE: /run/kaiku-nats/tls.crt
KAIKU_NATS_CERTIFICATE_KEY: /run/kaiku-nats/tls.key
{{- end }}
{{- end }}

{{- /* An upgrade with --reuse-values may lack the section. */}}
{{- if (.Values.nats | default dict).enabled }}
apiVersion: v1
kind: Service
metadata:
  name: kaiku-gateway
  labels: {app.kubernetes.io/name: kaiku}
spec:
  selector: {app.kubernetes.io/name: kaiku}
  ports:
    - {name: nats, port: 4222}
    - {name: websocket, port: 8222}
{{- end }}

{{/* The parts that the pods share. A role is the values of the nodes or of the keepers. */}}

{{- define "kaiku.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* The fields of a pod that meet the restricted Pod Security level. Takes the root and a role. */}}
{{- define "kaiku.pod" -}}
automountServiceAccountToken: false
terminationGracePeriodSeconds: 30
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch # else keys become readable to the group, and are refused
  seccompProfile: {type: RuntimeDefault}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
{{- range . }}
  - name: {{ quote . }}
{{- end }}
{{- end }}
{{- with .role.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .role.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{- define "kaiku.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Takes the root, a role and the local seeds. */}}
{{- define "kaiku.env" -}}
{{- $values := .root.Values -}}
{{- if not (or $values.networkKey .role.certificateSecret) }}
{{- fail "without networkKey, any host could join: set nodes.certificateSecret and keepers.certificateSecret" }}
{{- end -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: KAIKU_DATA_CENTRE, value: {{ quote $values.dataCentre }}}
- {name: KAIKU_SEED, value: {{ concat .seeds $values.external.seeds | join " " | quote }}}
{{- with $values.network }}
- {name: KAIKU_NETWORK, value: {{ quote . }}}
{{- end }}
{{- if $values.networkKey }}
- {name: KAIKU_NETWORK_KEY, value: /run/kaiku/network.key}
{{- end }}
{{- if .role.certificateSecret }}
- {name: KAIKU_SERVICE_CERTIFICATES, value: /run/kaiku-certificates}
{{- end }}
{{- if $values.policyConfigMap }}
- {name: KAIKU_POLICY_FILE, value: /run/kaiku-policy/policy.pem}
{{- end }}
{{- with $values.external.domain }}
- {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
- {name: KAIKU_ANNOUNCE, value: {{ printf "/dns/$(POD_NAME).%s/tcp/4001 /dns/$(POD_IP)/tcp/4001" . | quote }}}
{{- end }}
- {name: KAIKU_ADMIN, value: "0.0.0.0:9464"}
- {name: KAIKU_ADMIN_AUTH, value: all} # any pod can reach this port; only the probes work without a token
- {name: KAIKU_ADMIN_TOKEN_FILE, value: /run/kaiku/admin.token}
- {name: KAIKU_ADMIN_READ_TOKEN_FILE, value: /run/kaiku/read.token}
{{- range $name, $value := .role.env }}
- {name: {{ quote $name }}, value: {{ quote $value }}}
{{- end }}
{{- end }}

{{/* Takes a role and the seconds that a start may take. */}}
{{- define "kaiku.container" -}}
ports:
  - {name: libp2p, containerPort: 4001}
  - {name: admin, containerPort: 9464}
startupProbe:
  httpGet: {path: /livez, port: admin}
  periodSeconds: 1
  failureThreshold: {{ .startSeconds }}
livenessProbe:
  httpGet: {path: /livez, port: admin}
  timeoutSeconds: 5
readinessProbe:
  httpGet: {path: /readyz, port: admin}
  periodSeconds: 5
  timeoutSeconds: 5
resources:
  {{- toYaml .role.resources | nindent 2 }}
{{ include "kaiku.containerSecurity" . }}
{{- end }}

{{/* These two take the root and a role. */}}
{{- define "kaiku.mounts" -}}
- {name: secrets, mountPath: /run/kaiku, readOnly: true}
- {name: tmp, mountPath: /tmp}
{{- if .role.certificateSecret }}
- {name: certificates, mountPath: /run/kaiku-certificates, readOnly: true}
{{- end }}
{{- if .root.Values.policyConfigMap }}
- {name: policy, mountPath: /run/kaiku-policy, readOnly: true}
{{- end }}
{{- end }}

{{- define "kaiku.volumes" -}}
- name: secrets
  secret: {secretName: kaiku, defaultMode: 0440}
- name: tmp # for native libraries
  emptyDir: {medium: Memory, sizeLimit: 64Mi}
{{- with .role.certificateSecret }}
- name: certificates
  secret: {secretName: {{ quote . }}, defaultMode: 0440}
{{- end }}
{{- with .root.Values.policyConfigMap }}
- name: policy
  configMap: {name: {{ quote . }}}
{{- end }}
{{- end }}

{{/* The specification of a claim. Takes a role. */}}
{{- define "kaiku.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: {storage: {{ .storage }}}
{{- end }}

{{/* The headless Service and the disruption budget of a StatefulSet. Takes its name. */}}
{{- define "kaiku.serviceAndBudget" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ . }}
  labels: {app.kubernetes.io/name: {{ . }}}
spec:
  clusterIP: None # headless: the name resolves to all pods, and each pod gets a name of its own
  publishNotReadyAddresses: true # the pods find each other before they are ready
  selector: {app.kubernetes.io/name: {{ . }}}
  ports:
    - {name: libp2p, port: 4001}
    - {name: admin, port: 9464}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: {{ . }}}
{{- end }}

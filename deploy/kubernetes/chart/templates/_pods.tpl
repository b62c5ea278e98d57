{{/* The parts that the pods share. A role is the values of the nodes or of the keepers. */}}

{{- define "kaiku.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* The number of keepers. Takes the root's values. */}}
{{- define "kaiku.keepers" -}}
{{ if not .keepers.enabled }}0{{ else if .keepers.lone }}1{{ else }}3{{ end }}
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

{{/* Refuses values with which the pods could not reach each other, or that have no effect. Takes the root's values. */}}
{{- define "kaiku.checkAccess" -}}
{{- $hasCertificates := not (empty .nodes.certificateSecret) }}
{{- if and .keepers.enabled (eq $hasCertificates (empty .keepers.certificateSecret)) }}
{{- fail "pods with certificates refuse those without: set both nodes.certificateSecret and keepers.certificateSecret" }}
{{- end }}
{{- if and (include "kaiku.caBundle" .) (not $hasCertificates) }}
{{- fail "caBundle needs certificates: set nodes.certificateSecret and keepers.certificateSecret" }}
{{- end }}
{{- end }}

{{/* The source of ca.crt in a projected volume, if there is a bundle. Takes the root's values. */}}
{{- define "kaiku.caBundle" -}}
{{- /* An upgrade with --reuse-values may lack the section. */}}
{{- $bundle := .caBundle | default dict }}
{{- $key := $bundle.key | default "ca.crt" }}
{{- if and $bundle.configMap $bundle.secret }}
{{- fail "pods read one CA bundle: set only one of caBundle.configMap and caBundle.secret" }}
{{- else if $bundle.configMap -}}
configMap: {name: {{ quote $bundle.configMap }}, items: [{key: {{ quote $key }}, path: ca.crt}]}
{{- else if $bundle.secret -}}
secret: {name: {{ quote $bundle.secret }}, items: [{key: {{ quote $key }}, path: ca.crt}]}
{{- else if ne $key "ca.crt" }}
{{- fail "caBundle.key has no effect without a bundle: set caBundle.configMap or caBundle.secret" }}
{{- end }}
{{- end }}

{{/*
Takes the root, a role, the local seeds, whether the pod is a border node, and further variables. The role's own variables take
precedence; empty ones are omitted.
*/}}
{{- define "kaiku.env" -}}
{{- $values := .root.Values -}}
{{- include "kaiku.checkAccess" $values -}}
{{- $env := deepCopy .env -}}
{{- /* With border nodes, no other pod dials other clusters or is dialed by them. */ -}}
{{- $external := ternary $values.external dict (or (not $values.external.border) (not (empty .border))) -}}
{{- $_ := set $env "KAIKU_DATA_CENTRE" $values.dataCentre -}}
{{- $_ = set $env "KAIKU_SEED" (concat .seeds ($external.seeds | default list) | join " ") -}}
{{- $_ = set $env "KAIKU_NETWORK" $values.network -}}
{{- $_ = set $env "KAIKU_SERVICE_CERTIFICATES" (and .role.certificateSecret "/run/kaiku-certificates") -}}
{{- $_ = set $env "KAIKU_POLICY_FILE" (and $values.policyConfigMap "/run/kaiku-policy/policy.pem") -}}
{{- $_ = set $env "KAIKU_ADMIN" "0.0.0.0:9464" -}}
{{- /* Any pod can reach the admin port, so only the probes work without a token. */ -}}
{{- $_ = set $env "KAIKU_ADMIN_AUTH" "all" -}}
{{- $_ = set $env "KAIKU_ADMIN_TOKEN_FILE" "/run/kaiku/admin.token" -}}
{{- $_ = set $env "KAIKU_ADMIN_READ_TOKEN_FILE" "/run/kaiku/read.token" -}}
- {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
{{- if and $external.domain $external.border }}
{{- /* Other clusters would dial the pod's IP address too, which may belong to another host there. */}}
{{- $_ = set $env "KAIKU_ANNOUNCE" (printf "/dns/$(POD_NAME).%s/tcp/4001" $external.domain) }}
{{- else if $external.domain }}
- {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
{{- $_ = set $env "KAIKU_ANNOUNCE" (printf "/dns/$(POD_NAME).%s/tcp/4001 /dns/$(POD_IP)/tcp/4001" $external.domain) }}
{{- end }}
{{- range $name, $value := mergeOverwrite $env .role.env }}
{{- if $value }}
- {name: {{ $name }}, value: {{ quote $value }}}
{{- end }}
{{- end }}
{{- end }}

{{/*
Takes the root and the service of the pod's ticket. The last source wins: the ticket's Secret empties KAIKU_NETWORK_KEY unless the
installation has such a key, and an installation with a key need not have tickets.
*/}}
{{- define "kaiku.credentials" -}}
envFrom:
  {{- if .root.Values.networkKey }}
  - configMapRef: {name: kaiku-network-key}
  {{- end }}
  - secretRef: {name: kaiku-ticket-{{ .service }}, optional: true}
{{- end }}

{{/*
Takes a role, its replicas, and the seconds that a start may take.

The readiness probe spaces the restarts: clients redial a pod after up to 10 s, and a keeper grants no lease for as long.
minReadySeconds cannot do that, because drains ignore it, and so do older controllers with podManagementPolicy Parallel, which is
immutable. initialDelaySeconds would pass during a slow start. The threshold allows for three probes that the kubelet sends
out of turn, as it does whenever it updates the status of a pod that is not ready.
*/}}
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
  failureThreshold: 12 # a keeper that hangs has already given up the lead, and may only be slow
  timeoutSeconds: 5
readinessProbe:
  httpGet: {path: /readyz, port: admin}
  periodSeconds: 2
  {{- if gt (int .replicas) 1 }}
  successThreshold: 12 # at least 15 s, in which clients return to this pod before the next one stops
  {{- end }}
  failureThreshold: 6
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
  {{- if $bundle := include "kaiku.caBundle" $.root.Values }}
  projected:
    defaultMode: 0440
    sources:
      - secret: {name: {{ quote . }}, items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]}
      - {{ $bundle }}
  {{- else }}
  secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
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

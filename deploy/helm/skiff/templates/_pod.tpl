{{/* What the pods of nodes and hooks share. It ends with the volumes, so a caller can add some. */}}
{{- define "skiff.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- range $key, $value := pick .Values "imagePullSecrets" "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- /* OpenShift chooses the ids itself, and refuses others. */}}
{{- $chosen := .Capabilities.APIVersions.Has "security.openshift.io/v1" | ternary "fsGroup" "" }}
securityContext: {{ omit .Values.podSecurityContext $chosen | toJson }}
volumes:
  - {name: run, emptyDir: {medium: Memory}}
  {{- /* Optional, so that a missing secret is an error in the log and not a pod that waits forever. */}}
  {{- range $name, $value := pick .Values "tls" "sasl" }}
  {{- with $value.existingSecret }}
  - {name: {{ $name }}, secret: {secretName: {{ quote . }}, optional: true}}
  {{- end }}
  {{- end }}
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The same for their containers. It ends with the mounts. */}}
{{- define "skiff.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  readOnlyRootFilesystem: true
env:
  - {name: SKIFF_COMMAND_CONFIG, value: /run/skiff/client.properties}
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
  {{- with .Values.racks.podLabel }}
  - {name: RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}}}
  {{- end }}
  {{- with $secret := .Values.tiered.existingSecret }}
  {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
  - {name: {{ . }}, valueFrom: {secretKeyRef: {name: {{ quote $secret }}, key: {{ . }}}}}
  {{- end }}
  {{- end }}
  {{- range .Values.extraEnv }}
  - {{ toJson . }}
  {{- end }}
volumeMounts:
  - {name: chart, mountPath: /etc/skiff/chart}
  - {name: data, mountPath: /var/lib/kafka/data}
  - {name: run, mountPath: /run/skiff}
  {{- range $name, $value := pick .Values "tls" "sasl" }}
  {{- if $value.existingSecret }}
  - {name: {{ $name }}, mountPath: /etc/skiff/{{ $name }}}
  {{- end }}
  {{- end }}
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- define "skiff.fullname" -}}
{{ .Values.fullnameOverride | default (contains .Chart.Name .Release.Name | ternary .Release.Name (print .Release.Name "-" .Chart.Name)) }}
{{- end }}

{{- define "skiff.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "skiff.bootstrapServers" -}}
{{ include "skiff.fullname" . }}.{{ include "skiff.domain" . }}:9092
{{- end }}

{{- define "skiff.labels" -}}
app.kubernetes.io/name: {{ quote .Chart.Name }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "skiff.selector" -}}
{{ include "skiff.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* Takes (list $ SUFFIX). It ends with the labels, so a caller can add some. */}}
{{- define "skiff.metadata" -}}
metadata:
  name: {{ print (include "skiff.fullname" (first .)) (last .) | quote }}
  namespace: {{ quote (first .).Release.Namespace }}
  labels: {{- include "skiff.labels" (first .) | nindent 4 }}
{{- end }}

{{/* A repository that names its registry keeps it. */}}
{{- define "skiff.image" -}}
{{- $repository := .Values.image.repository }}
{{- if and (.Values.global).imageRegistry (not (regexMatch `^(localhost|[^/]*[.:][^/]*)/` $repository)) }}
  {{- $repository = print (trimSuffix "/" .Values.global.imageRegistry) "/" $repository }}
{{- end }}
{{- $repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* What the pods of nodes and hooks share. Takes (list $ COMPONENT). It ends with the volumes, so a caller can add some. */}}
{{- define "skiff.pod" -}}
{{- $component := last . }}
{{- with first . -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- $fields := pick .Values "imagePullSecrets" "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" }}
{{- range (.Values.global).imagePullSecrets }}
  {{- $secret := pick (kindIs "string" . | ternary (dict "name" .) .) "name" }}
  {{- $_ := set $fields "imagePullSecrets" (append (default list $fields.imagePullSecrets) $secret | uniq) }}
{{- end }}
{{- if (.Values.serviceAccount).create }}
  {{- $_ := set $fields "serviceAccountName" (include "skiff.serviceAccountName" (list . $component)) }}
{{- end }}
{{- range $key, $value := $fields }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- /* OpenShift chooses the ids itself, and refuses others. */}}
{{- $context := .Values.podSecurityContext }}
{{- $adaptation := (((.Values.global).compatibility).openshift).adaptSecurityContext | default "auto" }}
{{- if eq $adaptation "force" }}
  {{- $context = omit $context "fsGroup" "runAsUser" "runAsGroup" }}
{{- else if and (eq $adaptation "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
  {{- $context = omit $context "fsGroup" }}
{{- end }}
securityContext: {{ toJson $context }}
volumes:
  - {name: run, emptyDir: {medium: Memory}}
  {{- /* A missing secret is an error in the log, and not a pod that waits forever. Only cert-manager is worth waiting for, but not before
         an upgrade, which may be what creates the Certificate. */}}
  {{- range $folder, $secret := include "skiff.secrets" . | fromJson }}
  - {name: {{ $folder }}, secret: {secretName: {{ quote .name }}, optional: {{ or (not .isIssued) (eq $component "prepare") }}}}
  {{- end }}
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The account that the chart creates. Takes (list $ COMPONENT). The first hook has its own, as it runs before the other exists. */}}
{{- define "skiff.serviceAccountName" -}}
{{- $name := include "skiff.fullname" (first .) -}}
{{ eq (last .) "prepare" | ternary (print $name "-prepare") ((first .).Values.serviceAccountName | default $name) }}
{{- end }}

{{/* What their containers share. Takes (list $ COMPONENT). It ends with the mounts. */}}
{{- define "skiff.container" -}}
{{- $is_before_secrets := and (eq (last .) "prepare") (eq (include "skiff.mayCreateSecrets" (first .)) "true") }}
{{- with first . -}}
name: skiff
image: {{ include "skiff.image" . | quote }}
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
  {{- with (.Values.racks).podLabel }}
  - {name: RACK, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}}}
  {{- end }}
  {{- with $secret := (.Values.tiered).existingSecret }}
  {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
  - name: {{ . }}
    valueFrom: {secretKeyRef: {name: {{ quote $secret }}, key: {{ . }}{{ if $is_before_secrets }}, optional: true{{ end }}}}
  {{- end }}
  {{- end }}
  {{- range .Values.extraEnv }}
  - {{ toJson . }}
  {{- end }}
volumeMounts:
  - {name: chart, mountPath: /etc/skiff/chart}
  - {name: data, mountPath: /var/lib/kafka/data}
  - {name: run, mountPath: /run/skiff}
  {{- range $folder, $secret := include "skiff.secrets" . | fromJson }}
  - {name: {{ $folder }}, mountPath: /etc/skiff/{{ $folder }}}
  {{- end }}
  {{- range .Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Merges a patch into a map, much as `kubectl patch` does. Takes (list MAP PATCH). */}}
{{- define "skiff.patch" -}}
{{- $map := first . }}
{{- $item_keys := dict "containers" "name" "env" "name" "ports" "containerPort" "volumes" "name" "volumeMounts" "mountPath" }}
{{- range $key, $new := last . }}
  {{- $old := get $map $key }}
  {{- if kindIs "invalid" $new }}
    {{- $_ := unset $map $key }}
  {{- else if and (kindIs "map" $old) (kindIs "map" $new) }}
    {{- include "skiff.patch" (list $old $new) }}
  {{- else if and (kindIs "slice" $old) (hasKey $item_keys $key) }}
    {{- $item_key := get $item_keys $key }}
    {{- range $item := $new }}
      {{- $match := dict }}
      {{- range $old }}{{ if eq (get . $item_key | toString) (get $item $item_key | toString) }}{{ $match = . }}{{ end }}{{ end }}
      {{- if not $match }}{{ $_ := set $map $key (append (get $map $key) $match) }}{{ end }}
      {{- include "skiff.patch" (list $match $item) }}
    {{- end }}
  {{- else }}
    {{- $_ := set $map $key $new }}
  {{- end }}
{{- end }}
{{- end }}

{{/* A pod's template as YAML. Takes (list $ COMPONENT ANNOTATIONS SPEC-AS-YAML PATCH). No value can change the labels that select it. */}}
{{- define "skiff.podTemplate" -}}
{{- $root := first . }}{{ $values := $root.Values }}
{{- $spec := index . 3 | fromYaml }}
{{- with $spec.Error }}{{ fail . }}{{ end }}
{{- $metadata := dict
      "labels" (merge dict (default dict $values.podLabels) (default dict $values.commonLabels))
      "annotations" (merge dict (default dict $values.podAnnotations) (default dict $values.commonAnnotations)) }}
{{- $template := dict "metadata" $metadata "spec" $spec }}
{{- $labels := set (include "skiff.labels" $root | fromYaml) "app.kubernetes.io/component" (index . 1) }}
{{- range list (last . | default dict) (dict "metadata" (dict "labels" $labels "annotations" (index . 2))) }}
  {{- include "skiff.patch" (list $template (deepCopy .)) }}
{{- end }}
{{- toYaml $template }}
{{- end }}

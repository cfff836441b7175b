{{/* The topics, as a file for `skiff apply`. Partitions cannot be removed, and that must not keep a rollback from restoring settings. */}}
{{- define "skiff.topicsFile" -}}
{{- $topics := list }}
{{- range .Values.topics }}
  {{- $topic := pick . "name" "replicationFactor" }}
  {{- with .partitions }}{{ $_ := set $topic "minPartitions" . }}{{ end }}
  {{- $config := dict }}
  {{- range $key, $value := .config }}{{ $_ := set $config $key (include "skiff.text" $value) }}{{ end }}
  {{- $topics = append $topics (set $topic "config" $config) }}
{{- end }}
{{- dict "topics" $topics | toPrettyJson }}
{{- end }}

{{/* An ACL without its operations, as options of `skiff acls`. */}}
{{- define "skiff.aclOptions" -}}
  {{- $words := list (printf "--%s-principal=%s" (empty .deny | ternary "allow" "deny") .principal) }}
  {{- range $type, $name := pick . "topic" "group" "transactionalId" }}
    {{- $words = append $words (printf "--%s=%s" (kebabcase $type) $name) }}
  {{- end }}
  {{- if .cluster }}{{ $words = append $words "--cluster" }}{{ end }}
  {{- if .prefixed }}{{ $words = append $words "--resource-pattern-type=prefixed" }}{{ end }}
  {{- include "skiff.words" $words }}
{{- end }}

{{/* The users, ACLs and quotas, as a second such file. Revoking comes first, so what any entry marks as absent must be left out. */}}
{{- define "skiff.accessFile" -}}
{{- $file := dict "topics" list }}
{{- $absent := list }}
{{- range .Values.users }}{{ if .absent }}{{ $absent = append $absent .name }}{{ end }}{{ end }}
{{- range $index, $user := .Values.users }}
  {{- if not (has .name $absent) }}
    {{- $_ := set $file "users" (append (default list $file.users) (dict "name" .name "passwordFile" (print "/etc/skiff/users/" $index))) }}
  {{- end }}
{{- end }}
{{- $revoked := dict }}
{{- range .Values.acls }}
  {{- $key := include "skiff.aclOptions" . }}
  {{- if .absent }}{{ $_ := set $revoked $key (concat (get $revoked $key | default list) .operations) }}{{ end }}
{{- end }}
{{- range $acl := .Values.acls }}
  {{- $operations := .operations }}
  {{- range get $revoked (include "skiff.aclOptions" .) | default list }}{{ $operations = without $operations . }}{{ end }}
  {{- with $operations }}{{ $_ := set $file "acls" (append (default list $file.acls) (set (omit $acl "absent") "operations" .)) }}{{ end }}
{{- end }}
{{- with .Values.quotas }}{{ $_ := set $file "quotas" . }}{{ end }}
{{- toPrettyJson $file }}
{{- end }}

{{/* The part of that file which a rollback applies: the quotas, and the ACLs that deny. */}}
{{- define "skiff.restrictionsFile" -}}
{{- $access := include "skiff.accessFile" . | fromJson }}
{{- $file := omit $access "users" "acls" }}
{{- range $access.acls }}
  {{- if .deny }}{{ $_ := set $file "acls" (append (default list $file.acls) .) }}{{ end }}
{{- end }}
{{- toPrettyJson $file }}
{{- end }}

{{/* The users and ACLs that are marked as absent, as commands for scripts/hook.sh. */}}
{{- define "skiff.removals" -}}
{{- range .Values.users }}
  {{- if .absent }}
remove_user{{ include "skiff.words" (list .name) }}
  {{- end }}
{{- end }}
{{- range .Values.acls }}
  {{- if .absent }}
remove_acl{{ include "skiff.aclOptions" . }}{{ range .operations }} --operation={{ . }}{{ end }}
  {{- end }}
{{- end }}
{{- end }}

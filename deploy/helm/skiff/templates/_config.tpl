{{/* A YAML value as Kafka writes it. toString would turn 604800000 into 6.048e+08. */}}
{{- define "skiff.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else if kindIs "slice" . }}{{ join "," . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* A list as quoted shell words, each after a space. */}}
{{- define "skiff.words" -}}
{{ range . }} '{{ include "skiff.text" . | replace "'" `'\''` }}'{{ end }}
{{- end }}

{{/* How far TLS or SASL is turned on. Takes (list $ "tls" "ssl") or (list $ "sasl" "sasl"). */}}
{{- define "skiff.stage" -}}
  {{- $values := (first .).Values }}
  {{- $transition := get $values.config (print (last .) ".transition") }}
  {{- if not (get $values (index . 1)).existingSecret }}none
  {{- else if has $transition (list "accept" "use") }}{{ $transition }}
  {{- else }}required
  {{- end }}
{{- end }}

{{/* The settings that all nodes share, as JSON. They are the same from three replicas on, so scaling restarts no pod. */}}
{{- define "skiff.settings" -}}
  {{- $name := include "skiff.fullname" . }}
  {{- $domain := include "skiff.domain" . }}
  {{- $voters := list }}
  {{- range until (min .Values.replicas 3 | int) }}
    {{- $voters = append $voters (printf "%s-%d.%s:9093" $name . $domain) }}
  {{- end }}
  {{- $defaults := dict "default.replication.factor" (len $voters) "min.insync.replicas" (min (len $voters) 2) }}
  {{- $fixed := dict
        "controller.quorum.bootstrap.servers" $voters
        "controller.quorum.auto.join.enable" false
        "controller.listener.names" "CONTROLLER"
        "inter.broker.listener.name" "BROKER"
        "log.dirs" "/var/lib/kafka/data/skiff"
        "admin.http.listener" ":9644"
        "admin.http.tls" false }}
  {{- $reserved := list "node.id" "broker.id" "broker.rack" "process.roles" "listeners" "advertised.listeners" "log.dir"
        "listener.security.protocol.map" "controller.quorum.voters" "sasl.jaas.config" }}

  {{- if .Values.tls.existingSecret }}
    {{- $_ := merge $fixed (dict "ssl.keystore.location" "/etc/skiff/tls" "ssl.truststore.location" "/etc/skiff/tls/ca.crt") }}
    {{- $_ := set $defaults "ssl.allow.san.changes" true }}
  {{- end }}
  {{- if .Values.sasl.existingSecret }}
    {{- $_ := merge $fixed (dict
          "sasl.mechanism.inter.broker.protocol" "PLAIN"
          "sasl.mechanism.controller.protocol" "PLAIN"
          "super.users" (print "User:" (join ";User:" .Values.sasl.superUsers))) }}
    {{- $_ := set $defaults "sasl.enabled.mechanisms" "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512" }}
  {{- end }}
  {{- if eq (include "skiff.stage" (list . "sasl" "sasl")) "required" }}
    {{- $_ := set $defaults "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer" }}
  {{- end }}
  {{- if .Values.registry.enabled }}
    {{- $_ := set $fixed "schema.registry.listener" ":8081" }}
  {{- end }}
  {{- with .Values.tiered.url }}
    {{- $_ := merge $fixed (dict "remote.log.storage.system.enable" true "remote.log.storage.url" .) }}
  {{- end }}
  {{- range $key, $value := pick .Values.tiered "endpoint" "region" }}
    {{- if $value }}{{ $_ := set $fixed (print "remote.log.storage.s3." $key) $value }}{{ end }}
  {{- end }}
  {{- if .Values.dashboard.enabled }}
    {{- $host := print $name "-dashboard" }}
    {{- $hosts := list $host (print $host "." .Release.Namespace) (print $host "." .Release.Namespace ".svc") (print $host "." $domain) }}
    {{- $_ := set $fixed "admin.http.hosts" (concat $hosts .Values.dashboard.hosts) }}
    {{- $_ := set $defaults "admin.http.command.config" "/run/skiff/client.properties" }}
  {{- end }}

  {{- range $key, $value := .Values.config }}
    {{- if or (hasKey $fixed $key) (has $key $reserved) }}
      {{- fail (printf "the chart sets %s itself: remove it from config, and see the values in the chart's README.md" $key) }}
    {{- end }}
    {{- $_ := set $defaults $key $value }}
  {{- end }}
  {{- merge $fixed $defaults | toJson }}
{{- end }}

{{/* What a node starts from, as a ConfigMap's data. */}}
{{- define "skiff.nodeFiles" -}}
shared.properties: |
  {{- range $key, $value := include "skiff.settings" . | fromJson }}
  {{ $key }}={{ include "skiff.text" $value | replace `\` `\\` | replace "\n" `\n` | replace "\r" `\r` }}
  {{- end }}
values.sh: |
  NAME={{ include "skiff.fullname" . }}
  DOMAIN={{ include "skiff.domain" . }}
  VOTERS={{ min .Values.replicas 3 }}
  TLS={{ include "skiff.stage" (list . "tls" "ssl") }}
  SASL={{ include "skiff.stage" (list . "sasl" "sasl") }}
  SUPER_USERS=({{ include "skiff.words" .Values.sasl.superUsers }} )
  RACKS=({{ include "skiff.words" .Values.racks.names }} )
  RACK_LABEL={{ .Values.racks.podLabel }}
  EXTERNAL_TYPE={{ .Values.external.type }}
  EXTERNAL_HOST={{ .Values.external.host }}
  FIRST_NODE_PORT={{ .Values.external.firstNodePort }}
{{ (.Files.Glob "scripts/{config,node}.sh").AsConfig }}
{{- end }}

{{/* The file for `skiff apply`. Partitions cannot be removed, and that must not keep a rollback from restoring a topic's settings. */}}
{{- define "skiff.clusterFile" -}}
{{- $file := dict "topics" list }}
{{- range .Values.topics }}
  {{- $topic := pick . "name" "replicationFactor" }}
  {{- with .partitions }}{{ $_ := set $topic "minPartitions" . }}{{ end }}
  {{- $config := dict }}
  {{- range $key, $value := .config }}{{ $_ := set $config $key (include "skiff.text" $value) }}{{ end }}
  {{- $_ := set $file "topics" (append $file.topics (set $topic "config" $config)) }}
{{- end }}
{{- range $index, $user := .Values.users }}
  {{- if not .absent }}
    {{- $_ := set $file "users" (append (default list $file.users) (dict "name" .name "passwordFile" (print "/etc/skiff/users/" $index))) }}
  {{- end }}
{{- end }}
{{- range .Values.acls }}
  {{- if not .absent }}{{ $_ := set $file "acls" (append (default list $file.acls) (omit . "absent")) }}{{ end }}
{{- end }}
{{- with .Values.quotas }}{{ $_ := set $file "quotas" . }}{{ end }}
{{- toPrettyJson $file }}
{{- end }}

{{/* The users and ACLs that are marked as absent, as commands for scripts/apply.sh. */}}
{{- define "skiff.removals" -}}
{{- range .Values.users }}
  {{- if .absent }}
remove_user{{ include "skiff.words" (list .name) }}
  {{- end }}
{{- end }}
{{- range $acl := .Values.acls }}
  {{- $words := list (printf "--%s-principal=%s" (empty .deny | ternary "allow" "deny") .principal) }}
  {{- range .operations }}{{ $words = append $words (print "--operation=" .) }}{{ end }}
  {{- range $type, $name := pick . "topic" "group" "transactionalId" }}
    {{- $words = append $words (printf "--%s=%s" (kebabcase $type) $name) }}
  {{- end }}
  {{- if .cluster }}{{ $words = append $words "--cluster" }}{{ end }}
  {{- if .prefixed }}{{ $words = append $words "--resource-pattern-type=prefixed" }}{{ end }}
  {{- if .absent }}
skiff acls --remove --force{{ include "skiff.words" $words }}
  {{- end }}
{{- end }}
{{- end }}

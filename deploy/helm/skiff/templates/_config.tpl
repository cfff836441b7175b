{{/* A YAML value as Kafka writes it. toString would turn 604800000 into 6.048e+08. */}}
{{- define "skiff.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else if kindIs "slice" . }}{{ join "," . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* A list as quoted shell words, each after a space. */}}
{{- define "skiff.words" -}}
{{ range . }} '{{ include "skiff.text" . | replace "'" `'\''` }}'{{ end }}
{{- end }}

{{/* The settings that all nodes share, as JSON. They are the same from three replicas on, so scaling restarts no pod. */}}
{{- define "skiff.settings" -}}
  {{- $name := include "skiff.fullname" . }}
  {{- $domain := include "skiff.domain" . }}
  {{- $voters := list }}
  {{- range until (min .Values.replicas 3 | int) }}
    {{- $voters = append $voters (printf "%s-%d.%s:9093" $name . $domain) }}
  {{- end }}
  {{- $defaults := dict }}
  {{- /* Below skiff.version 10, a cluster with this value gives a topic one replica. */}}
  {{- if eq (get (default dict .Values.config) "min.insync.replicas" | toString) "1" }}
    {{- $_ := set $defaults "default.replication.factor" (len $voters) }}
  {{- end }}
  {{- $fixed := dict
        "controller.quorum.bootstrap.servers" $voters
        "controller.quorum.auto.join.enable" false
        "controller.listener.names" "CONTROLLER"
        "inter.broker.listener.name" "BROKER"
        "admin.http.listener" ":9644"
        "admin.http.tls" false }}
  {{- $reserved := list "node.id" "broker.id" "broker.rack" "process.roles" "listeners" "advertised.listeners" "log.dir"
        "log.dirs" "controller.quorum.voters" "sasl.jaas.config" }}

  {{- include "skiff.addSecuritySettings" (list . $fixed $defaults) }}
  {{- if (.Values.registry).enabled }}
    {{- $_ := set $fixed "schema.registry.listener" ":8081" }}
  {{- end }}
  {{- with (.Values.tiered).url }}
    {{- $_ := merge $fixed (dict "remote.log.storage.system.enable" true "remote.log.storage.url" .) }}
  {{- end }}
  {{- range $key, $value := pick (default dict .Values.tiered) "endpoint" "region" }}
    {{- if $value }}{{ $_ := set $fixed (print "remote.log.storage.s3." $key) $value }}{{ end }}
  {{- end }}
  {{- range $value, $key := dict "warehouse" "warehouse" "endpoint" "s3.endpoint" "region" "s3.region" "catalog" "catalog.uri" }}
    {{- with get ($.Values.tables | default dict) $value }}
      {{- $_ := set $fixed (print "iceberg." $key) . }}
      {{- $_ := set $defaults "iceberg.command.config" "/run/skiff/client.properties" }}
    {{- end }}
  {{- end }}
  {{- if (.Values.dashboard).enabled }}
    {{- $hosts := include "skiff.hosts" (list . (print $name "-dashboard")) | splitList "," }}
    {{- $_ := set $fixed "admin.http.hosts" (concat $hosts (default list .Values.dashboard.hosts)) }}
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

{{/* The addresses at which the tools in a pod bootstrap. They have the nodes' login, so they need a listener that takes it. */}}
{{- define "skiff.toolServers" -}}
  {{- $security := include "skiff.security" . | fromJson }}
  {{- $pod := printf "%s-%%d.%s" (include "skiff.fullname" .) (include "skiff.domain" .) }}
  {{- if and (eq $security.client.protocol $security.nodes.protocol) (not (or $security.nodes.clientAuth $security.client.clientAuth)) }}
    {{- /* The second address works while no pod is ready. */}}
    {{- include "skiff.bootstrapServers" . }},{{ printf $pod 0 }}:9092
  {{- else }}
    {{- range until (min .Values.replicas 3 | int) }}{{ if . }},{{ end }}{{ printf $pod . }}:9091{{ end }}
  {{- end }}
{{- end }}

{{/* What a node starts from, as a ConfigMap's data. */}}
{{- define "skiff.nodeFiles" -}}
{{- $security := include "skiff.security" . | fromJson }}
{{- $secrets := include "skiff.secrets" . | fromJson }}
{{- $next_id := 0 }}
{{- range .Values.nodeIds }}{{ $next_id = max $next_id (add1 .) }}{{ end -}}
shared.properties: |
  {{- range $key, $value := include "skiff.settings" . | fromJson }}
  {{ $key }}={{ include "skiff.text" $value | replace `\` `\\` | replace "\n" `\n` | replace "\r" `\r` }}
  {{- end }}
values.sh: |
  NAME={{ include "skiff.fullname" . }}
  DOMAIN={{ include "skiff.domain" . }}
  VOTERS={{ min .Values.replicas 3 }}
  NODE_IDS=({{ include "skiff.words" .Values.nodeIds }} )
  NEXT_NODE_ID={{ $next_id }}
  ADOPT={{ .Values.adopt | default false }}
  TLS={{ $security.tlsStage }}
  SASL={{ $security.saslStage }}
  TLS_FILES=({{ if $secrets.tls }} tls/{tls.key,tls.crt,ca.crt}{{ end }}
    {{- if hasKey $secrets "external-tls" }} external-tls/tls.{key,crt}{{ end }} )
  TOOL_SERVERS={{ include "skiff.toolServers" . }}
  SUPER_USERS=({{ include "skiff.words" $security.superUsers }} )
  RACKS=({{ include "skiff.words" (.Values.racks).names }} )
  RACK_LABEL={{ (.Values.racks).podLabel }}
  EXTERNAL_TYPE={{ (.Values.external).type }}
  EXTERNAL_HOST={{ (.Values.external).host }}
  FIRST_NODE_PORT={{ (.Values.external).firstNodePort }}
{{ (.Files.Glob "scripts/{adopt,config,node,volume}.sh").AsConfig }}
{{- end }}

{{/* How far TLS or SASL is turned on. Takes (list $ "ssl"|"sasl" IS-ON). */}}
{{- define "skiff.stage" -}}
  {{- $transition := get (default dict (first .).Values.config) (print (index . 1) ".transition") }}
  {{- if not (last .) }}none
  {{- else if has $transition (list "accept" "use") }}{{ $transition }}
  {{- else }}required
  {{- end }}
{{- end }}

{{/* The secrets that pods mount, as JSON: by folder below /etc/skiff, the `name`, and `isIssued` if cert-manager makes the secret. */}}
{{- define "skiff.secrets" -}}
  {{- $secrets := dict }}
  {{- range $folder, $given := dict "tls" .Values.tls "external-tls" ((.Values.listeners).external).tls "sasl" .Values.sasl "tables" .Values.tables }}
    {{- if ($given).issuerRef }}
      {{- $_ := set $secrets $folder (dict "name" (print (include "skiff.fullname" $) "-" $folder) "isIssued" true) }}
    {{- else if ($given).existingSecret }}
      {{- $_ := set $secrets $folder (dict "name" $given.existingSecret) }}
    {{- end }}
  {{- end }}
  {{- toJson $secrets }}
{{- end }}

{{/* Whether an upgrade may bring a secret with it. A subchart cannot see its parent's objects. */}}
{{- define "skiff.mayCreateSecrets" -}}
{{ or (contains "/charts/" .Template.BasePath) (regexMatch "Secret|Certificate" (toJson .Values.extraObjects)) }}
{{- end }}

{{/* The common name that the chart asks cert-manager for. X.509 allows 64 characters. */}}
{{- define "skiff.commonName" -}}
{{ print (include "skiff.fullname" .) "." .Release.Namespace | trunc 64 }}
{{- end }}

{{/*
What the values of TLS, SASL and the listeners come to, as JSON:
  nodes, client, external   each with its `protocol` and `clientAuth`; `nodes` stands for the listeners BROKER and CONTROLLER
  hasLogin                  the nodes log in at each other, with SASL or else with their certificate
  tlsStage, saslStage       the stages of the nodes' listeners
  hasAcls                   ACLs are enforced
  superUsers                sasl.superUsers without those that `users` marks as absent
*/}}
{{- define "skiff.security" -}}
  {{- $secrets := include "skiff.secrets" . | fromJson }}
  {{- $security := dict "hasLogin" (hasKey $secrets "sasl") }}
  {{- range $name := list "nodes" "client" "external" }}
    {{- $given := get ($.Values.listeners | default dict) $name | default dict }}
    {{- $can_tls := or (hasKey $secrets "tls") (hasKey $secrets (print $name "-tls")) }}
    {{- $strongest := print (hasKey $secrets "sasl" | ternary "SASL_" "") ($can_tls | ternary "SSL" "PLAINTEXT") }}
    {{- $protocol := $given.protocol | default $strongest }}
    {{- if and (hasSuffix "SSL" $protocol) (not $can_tls) }}
      {{- fail (printf "listeners.%s.protocol=%s needs a certificate: set tls.existingSecret or tls.issuerRef" $name $protocol) }}
    {{- else if and (hasPrefix "SASL" $protocol) (not $secrets.sasl) }}
      {{- fail (printf "listeners.%s.protocol=%s needs sasl.existingSecret" $name $protocol) }}
    {{- else if and (or $given.clientAuth (hasKey $secrets (print $name "-tls"))) (not (hasSuffix "SSL" $protocol)) }}
      {{- fail (printf "listeners.%s is %s, so its clientAuth and tls would have no effect: turn TLS on, or remove them" $name $protocol) }}
    {{- else if and $given.clientAuth (not $secrets.tls) }}
      {{- fail (printf "listeners.%s.clientAuth needs tls.existingSecret or tls.issuerRef, whose ca.crt verifies the clients" $name) }}
    {{- end }}
    {{- $_ := set $security $name (dict "protocol" $protocol "clientAuth" ($given.clientAuth | default "")) }}
    {{- if $given.clientAuth }}{{ $_ := set $security "hasLogin" true }}{{ end }}
  {{- end }}

  {{- $protocol := $security.nodes.protocol }}
  {{- if and $security.hasLogin (eq $protocol "PLAINTEXT") }}
    {{- fail "listeners.nodes.protocol=PLAINTEXT would give anybody full control, though clients must log in: remove that value" }}
  {{- else if and $security.hasLogin (eq $protocol "SSL") }}
    {{- $_ := set $security.nodes "clientAuth" "required" }}
  {{- end }}
  {{- $_ := set $security "tlsStage" (include "skiff.stage" (list . "ssl" (hasSuffix "SSL" $protocol))) }}
  {{- $_ := set $security "saslStage" (include "skiff.stage" (list . "sasl" (hasPrefix "SASL" $protocol))) }}
  {{- $login_stage := eq $protocol "SSL" | ternary $security.tlsStage $security.saslStage }}
  {{- $is_sasl_optional := has (include "skiff.stage" (list . "sasl" $secrets.sasl)) (list "accept" "use") }}
  {{- $has_certificates := or $security.client.clientAuth $security.external.clientAuth }}
  {{- if and $has_certificates $is_sasl_optional (eq (include "skiff.stage" (list . "ssl" true)) "required") }}
    {{- fail (print "sasl.transition would turn off the ACLs of the clients with certificates: remove it, and set "
          "listeners.nodes.protocol=SSL. If no client has a certificate yet, set clientAuth after the transition") }}
  {{- end }}

  {{- $super_users := $secrets.sasl | empty | ternary list (.Values.sasl).superUsers }}
  {{- range .Values.users }}
    {{- if and .absent (eq .name (first $super_users | toString)) }}
      {{- fail (printf "the user %s is absent, but the nodes log in with it: see \"Changing security later\" in README.md" .name) }}
    {{- else if .absent }}
      {{- $super_users = without $super_users .name }}
    {{- end }}
  {{- end }}
  {{- $_ := set $security "superUsers" $super_users }}
  {{- set $security "hasAcls" (and $security.hasLogin (eq $login_stage "required") (not $is_sasl_optional)) | toJson }}
{{- end }}

{{/* The settings for all that. Takes (list $ FIXED DEFAULTS), and adds them to those two maps. */}}
{{- define "skiff.addSecuritySettings" -}}
  {{- $root := first . }}{{ $values := $root.Values }}{{ $fixed := index . 1 }}{{ $defaults := last . }}
  {{- $secrets := include "skiff.secrets" $root | fromJson }}
  {{- $security := include "skiff.security" $root | fromJson }}
  {{- $protocols := list }}
  {{- $listeners := merge (dict "broker" $security.nodes "controller" $security.nodes) (pick $security "client" "external") }}
  {{- range $name, $listener := $listeners }}
    {{- $protocols = append $protocols (print (upper $name) ":" $listener.protocol) }}
    {{- with $listener.clientAuth }}{{ $_ := set $fixed (printf "listener.name.%s.ssl.client.auth" $name) . }}{{ end }}
  {{- end }}
  {{- $_ := set $fixed "listener.security.protocol.map" $protocols }}

  {{- if $secrets.tls }}
    {{- $_ := merge $fixed (dict "ssl.keystore.location" "/etc/skiff/tls" "ssl.truststore.location" "/etc/skiff/tls/ca.crt") }}
  {{- end }}
  {{- if hasKey $secrets "external-tls" }}
    {{- $_ := set $fixed "listener.name.external.ssl.keystore.location" "/etc/skiff/external-tls" }}
  {{- end }}
  {{- if omit $secrets "sasl" "tables" }}{{ $_ := set $defaults "ssl.allow.san.changes" true }}{{ end }}

  {{- $super_users := $values.extraSuperUsers | default list }}
  {{- if $secrets.sasl }}
    {{- $_ := merge $fixed (dict "sasl.mechanism.inter.broker.protocol" "PLAIN" "sasl.mechanism.controller.protocol" "PLAIN") }}
    {{- $_ := set $defaults "sasl.enabled.mechanisms" "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512" }}
    {{- $super_users = prepend $super_users (print "User:" (join ";User:" $security.superUsers)) }}
  {{- end }}
  {{- if $security.nodes.clientAuth }}
    {{- if not (or $values.tls.subject $secrets.tls.isIssued) }}
      {{- fail "the nodes log in with their certificate, and must be super users: set tls.subject to its subject, such as CN=kafka" }}
    {{- end }}
    {{- $subject := $values.tls.subject | default (print "CN=" (include "skiff.commonName" $root)) }}
    {{- $super_users = append $super_users (print "User:" $subject) }}
    {{- /* Rules in config that shorten the clients' names must not rename the nodes. */}}
    {{- range list "broker" "controller" }}
      {{- $_ := set $fixed (printf "listener.name.%s.ssl.principal.mapping.rules" .) "DEFAULT" }}
    {{- end }}
  {{- end }}
  {{- with $super_users }}{{ $_ := set $fixed "super.users" (join ";" .) }}{{ end }}
  {{- if $security.hasAcls }}
    {{- $_ := set $defaults "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer" }}
  {{- end }}

  {{- /* By itself, the registry would have the security of the nodes' listener. */}}
  {{- if and ($values.registry).enabled (ne $security.client.protocol $security.nodes.protocol) }}
    {{- $_ := set $defaults "schema.registry.security.protocol" $security.client.protocol }}
  {{- end }}
  {{- if and ($values.registry).enabled $security.client.clientAuth }}
    {{- $_ := set $defaults "listener.name.registry.ssl.client.auth" $security.client.clientAuth }}
  {{- end }}
{{- end }}

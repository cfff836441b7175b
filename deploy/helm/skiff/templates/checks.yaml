{{- /* Rules across values, and those that need a better message than the schema's. */}}
{{- $name := include "skiff.fullname" . }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,49}$" $name) }}
  {{- fail (printf "%s cannot name the services: set fullnameOverride to a letter and up to 49 letters, digits or hyphens" $name) }}
{{- end }}
{{- $security := include "skiff.security" . | fromJson }}
{{- with .Values }}
  {{- $replicas := int .replicas }}
  {{- if eq $replicas 2 }}
    {{- fail "replicas=2 would stop when either node fails: use 1, or at least 3" }}
  {{- end }}
  {{- if and (gt $replicas 1) (not .persistence.enabled) }}
    {{- fail "persistence.enabled=false needs replicas=1: pods that restart together would lose the cluster" }}
  {{- end }}
  {{- if and .users (not (.sasl).existingSecret) }}
    {{- fail "users need sasl.existingSecret" }}
  {{- end }}
  {{- if and (or .acls .extraSuperUsers) (not $security.hasLogin) }}
    {{- fail "acls and extraSuperUsers need logins: set sasl.existingSecret, or clientAuth of a listener" }}
  {{- end }}
  {{- if and .acls (not $security.hasAcls) }}
    {{- fail "ACLs are not enforced while sasl.transition or ssl.transition makes logins optional: remove it from config, or remove acls" }}
  {{- end }}
  {{- range $path, $tls := dict "tls" .tls "listeners.external.tls" ((.listeners).external).tls }}
    {{- if and ($tls).existingSecret ($tls).issuerRef }}
      {{- fail (printf "set %s.existingSecret or %[1]s.issuerRef, not both" $path) }}
    {{- else if and ($tls).hosts (not ($tls).issuerRef) }}
      {{- fail (printf "%s.hosts are the names to ask cert-manager for, so they need %[1]s.issuerRef" $path) }}
    {{- end }}
  {{- end }}
  {{- $common_name := print "CN=" (include "skiff.commonName" $) }}
  {{- if and (.tls).issuerRef (.tls).subject (not (has $common_name (splitList "," (toString (.tls).subject)))) }}
    {{- fail (printf "the chart asks cert-manager for %s: remove tls.subject, or make it that and what the issuer adds" $common_name) }}
  {{- end }}
  {{- range $path, $service := pick . "service" "external" }}
    {{- if and (or .loadBalancerClass .loadBalancerSourceRanges) (ne (toString .type) "LoadBalancer") }}
      {{- fail (printf "loadBalancerClass and loadBalancerSourceRanges need %s.type=LoadBalancer" $path) }}
    {{- end }}
  {{- end }}
  {{- if and (.serviceAccount).annotations (not .serviceAccount.create) }}
    {{- fail "serviceAccount.annotations need serviceAccount.create=true" }}
  {{- end }}
  {{- with .networkPolicy }}
    {{- if and (or .clientFrom .externalFrom .httpFrom) (not .enabled) }}
      {{- fail "the peers in networkPolicy restrict nothing without networkPolicy.enabled=true" }}
    {{- end }}
  {{- end }}
  {{- if and .adopt (not (pick (default dict .config) "log.retention.hours" "log.retention.minutes" "log.retention.ms")) }}
    {{- fail "a shorter retention would delete adopted records: put Kafka's log.retention.hours into config (168 if it had none)" }}
  {{- end }}
  {{- if and (or (.tiered).endpoint (.tiered).region (.tiered).existingSecret) (not (.tiered).url) }}
    {{- fail "tiered storage needs tiered.url" }}
  {{- end }}
  {{- if and (or (.tables).endpoint (.tables).region (.tables).existingSecret) (not (or (.tables).warehouse (.tables).catalog)) }}
    {{- fail "tables need tables.warehouse or tables.catalog" }}
  {{- end }}
  {{- if and (.racks).podLabel (.racks).names }}
    {{- fail "set racks.podLabel or racks.names, not both" }}
  {{- end }}
  {{- $outside := (.listeners).external }}
  {{- $has_outside_security := or ($outside).protocol ($outside).clientAuth (($outside).tls).existingSecret (($outside).tls).issuerRef }}
  {{- if and (or (.external).host (.external).annotations $has_outside_security) (not (.external).type) }}
    {{- fail "access from outside needs external.type: NodePort or LoadBalancer" }}
  {{- end }}
  {{- $has_names := regexMatch (gt $replicas 1 | ternary `\{id\}` ".") ((.external).host | default "") }}
  {{- if and (eq (toString (.external).type) "LoadBalancer") (not $has_names) }}
    {{- fail "each load balancer needs its own name: set external.host, such as kafka-{id}.example.com" }}
  {{- end }}
  {{- if gt (int (get (default dict .config) "default.replication.factor")) $replicas }}
    {{- fail (printf "default.replication.factor in config is above replicas=%d: lower it, or add nodes" $replicas) }}
  {{- end }}
  {{- range .extraEnv }}
    {{- $is_read := or (has .name (list "KAFKA_OPTS" "KAFKA_HEAP_OPTS")) (contains (print ":" .name "}") (toJson $.Values.config)) }}
    {{- if and (hasPrefix "KAFKA_" (toString .name)) (not $is_read) }}
      {{- fail (printf "%s in extraEnv would have no effect: put the setting into config" .name) }}
    {{- end }}
  {{- end }}
  {{- range .topics }}
    {{- if gt (int .replicationFactor) $replicas }}
      {{- fail (printf "topic %s has replicationFactor %v, above replicas=%d: lower it, or add nodes" .name .replicationFactor $replicas) }}
    {{- end }}
  {{- end }}
  {{- range .acls }}
    {{- if and .cluster .prefixed }}
      {{- fail (printf "the ACL of %s on the cluster cannot be prefixed" .principal) }}
    {{- end }}
  {{- end }}
{{- end }}

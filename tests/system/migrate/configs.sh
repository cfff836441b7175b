#!/usr/bin/env bash
# `skiff adopt` refuses a config with which Skiff would not start, or which it would not obey. Kafka's files come from an export.
# shellcheck source=tests/system/migrate/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
command -v openssl >/dev/null || skip_all "openssl is not installed"

adopt_with() { # OPTION SETTING...
  { cat "$(config_of 0)" && printf '%s\n' "${@:2}"; } >"$work/changed"
  "$ours" adopt --config "$work/changed" ${1:+"$1"} 2>&1
  echo "status $?"
}
refused() { # NAME REGEX SETTING...
  matches "refused: $1" "Refused:.*$2.*nothing was changed.status 1$" "$(adopt_with --dry-run "${@:3}")"
}
outer_is() { echo "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTER:$1"; }

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -keyout - 2>/dev/null >"$work/node.pem"
cp "$work/node.pem" "$work/stored"
printf '\xce\xce\xce\xce\0\0\0\2\0\0\0\0' >"$work/node.jks"
must "a node is configured" cluster configure --nodes 1 --port 0 --set "ssl.keystore.location=$work/node.pem"
bootstrap=$(cluster bootstrap)
sed -i -e "s|^\(advertised.\)\?listeners=.*|&,OUTER://127.0.0.1:$(free_port)|" -e "s|^listener.security.protocol.map=.*|$(outer_is SSL)|" \
  "$(config_of 0)"
must "it starts" start_as "$ours" 1
must "gets a topic" tool topics --create --topic orders --config cleanup.policy=compact
must "a record" kcat -b "$bootstrap" -P -t orders -K : <<<key:value
must "and another keystore" tool configs --alter --broker 0 --add-config "listener.name.outer.ssl.keystore.location=$work/stored"
must "it stops" stop_nodes 0
must "and becomes Kafka's" "$ours" export-kafka --config "$(config_of 0)"

sasl=$(outer_is SASL_PLAINTEXT)
refused "a JCEKS keystore" JCEKS "ssl.keystore.location=$work/node.jks"
refused "Kerberos without a keytab" Krb5LoginModule "$sasl" sasl.enabled.mechanisms=GSSAPI
matches "refused: an authorizer in Java" "Java classes.*status 1$" "$(adopt_with --dry-run authorizer.class.name=com.example.Authorizer)"
refused "a handler in Java" "Java classes" "$sasl" sasl.enabled.mechanisms=PLAIN \
  listener.name.outer.plain.sasl.server.callback.handler.class=com.example.Ldap
refused "OAuth without an audience" expected.audience "$sasl" sasl.enabled.mechanisms=OAUTHBEARER \
  "sasl.oauthbearer.jwks.endpoint.url=file:$work/keys" sasl.oauthbearer.expected.issuer=me
refused "each policy that nothing would enforce" "policy.class.name=my.*policy.class.name=my" \
  create.topic.policy.class.name=my.Policy alter.config.policy.class.name=my.Policy
refused "a demand for certificates without effect" "no listener ssl" listener.name.ssl.ssl.client.auth=required
cp "$work/node.jks" "$work/stored"
refused "a JCEKS keystore in the metadata" "stored setting.*JCEKS"
cp "$work/node.pem" "$work/stored"

refused "PLAIN without users" "PLAIN has no users" "$sasl" sasl.enabled.mechanisms=PLAIN
echo 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_a="b"; };' >"$work/jaas"
matches "the JAAS file counts, and a mechanism that goes is named" "Note:.*GSSAPI is left out.*stands in the way.*status 0" \
  "$(KAFKA_OPTS=-Djava.security.auth.login.config=$work/jaas adopt_with --dry-run "$sasl" sasl.enabled.mechanisms=PLAIN,GSSAPI)"
matches "the real run refuses, too" "JCEKS.*nothing was changed.status 1$" "$(adopt_with '' "ssl.keystore.location=$work/node.jks")"
must "a segment is left empty, as by Kafka's compaction" truncate -s 0 "$work"/cluster/0/data/orders-0/0000000000000000000{0,1}.log
matches "a good config is adopted" "are now Skiff's.*status 0$" "$(adopt_with '')"
check "and Skiff starts with it" start_as "$ours" 1
check "an empty first segment keeps the log's start" await 30 shows '^orders:0:0$' tool get-offsets --topic orders --time earliest

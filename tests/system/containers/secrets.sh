# shellcheck shell=bash
# The files that the cases mount, in the current directory. One self-signed certificate serves nodes and clients.

make_stores() {
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=node -addext subjectAltName=DNS:localhost,DNS:kafka,DNS:kafka2 \
    -keyout kafka.keystore.key -out kafka.keystore.pem &&
    cp kafka.{keystore,truststore}.pem &&
    openssl pkcs12 -export -legacy -name node -inkey kafka.keystore.key -in kafka.keystore.pem -passout pass:store-pw -out old.p12 &&
    keytool -importkeystore -srckeystore old.p12 -srcstorepass store-pw -destkeystore kafka.keystore.jks -deststoretype JKS \
      -deststorepass store-pw &&
    keytool -importcert -noprompt -file kafka.keystore.pem -keystore kafka.truststore.jks -storetype JKS -storepass store-pw
}

make_secrets() (
  mkdir secrets config init && cd secrets && make_stores || exit
  printf 'store-pw\r\n' >password
  echo ann-pw >ann
  echo 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required
    username="node" password="node-pw" user_node="node-pw" user_ann="ann-pw"; };' >jaas.conf
  printf '%s\r\n' $'\xef\xbb\xbfnode.id = 5' "advertised.listeners=\\" '  PLAINTEXT://localhost:9092' num.partitions=7 \
    >../config/server.properties
  echo 'kafka-topics.sh --bootstrap-server localhost:9092 --create --topic from-script &' >../init/topic.sh
  chmod -R a+rX . ../config ../init
)

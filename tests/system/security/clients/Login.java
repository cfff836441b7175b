import java.time.Duration;
import java.util.*;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.*;
import org.apache.kafka.common.serialization.*;

/** See clients.py. */
public class Login implements AuthenticateCallbackHandler {
    record Token(String value, Set<String> scope, long lifetimeMs, String principalName, Long startTimeMs) implements OAuthBearerToken {}

    public void handle(Callback[] callbacks) {
        long now = System.currentTimeMillis();
        if (callbacks[0] instanceof OAuthBearerTokenCallback asked) asked.token(new Token(System.getenv("SECRET"), Set.of(), now + 600000, "app", now));
    }

    public void configure(Map<String, ?> settings, String mechanism, List<AppConfigurationEntry> entries) {}

    public void close() {}

    public static void main(String[] arguments) throws Exception {
        String name = System.getenv("NAME"), mechanism = System.getenv("MECHANISM");
        String module = mechanism.equals("PLAIN") ? "plain.Plain" : mechanism.startsWith("SCRAM") ? "scram.Scram" : "oauthbearer.OAuthBearer";
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", System.getenv("BOOTSTRAP"), "security.protocol", System.getenv("PROTOCOL"),
                "ssl.truststore.type", "PEM", "ssl.truststore.location", "ca.crt", "group.id", name, "auto.offset.reset", "earliest"));
        if (mechanism.isEmpty()) settings.putAll(Map.of("ssl.keystore.type", "PEM", "ssl.keystore.location", "app.pem"));
        else settings.putAll(Map.of("sasl.mechanism", mechanism, "sasl.jaas.config",
                "org.apache.kafka.common.security." + module + "LoginModule required username=app password=\"" + System.getenv("SECRET") + "\";"));
        if (mechanism.equals("OAUTHBEARER")) settings.put("sasl.login.callback.handler.class", Login.class);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(name, name)).get();
        }
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(name));
            consumer.poll(Duration.ofSeconds(60)).forEach(record -> System.out.println(record.value()));
        }
    }
}

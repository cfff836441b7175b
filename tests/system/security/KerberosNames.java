import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.kafka.common.security.kerberos.KerberosName;
import org.apache.kafka.common.security.kerberos.KerberosShortNamer;
import org.apache.kafka.common.security.kerberos.NoMatchingRule;

/** Fails if Apache Kafka disagrees with a row of kerberos_rules.txt. */
public class KerberosNames {
    static String nameOf(String rules, String principal) {
        KerberosName name;
        try {
            name = KerberosName.parse(principal);
        } catch (IllegalArgumentException malformed) {
            return "-";
        }
        try {
            return KerberosShortNamer.fromUnparsedRules("CORP", List.of(rules.split("\\s*,\\s*"))).shortName(name);
        } catch (NoMatchingRule refused) {
            return "-";
        } catch (IOException | RuntimeException broken) {
            return "!";
        }
    }

    public static void main(String[] arguments) throws IOException {
        for (String line : Files.readAllLines(Path.of(arguments[0]))) {
            String[] row = line.split(" \\| ");
            if (!line.startsWith("#") && !nameOf(row[0], row[1]).equals(row[2])) {
                throw new AssertionError(line + ", but Kafka says " + nameOf(row[0], row[1]));
            }
        }
    }
}

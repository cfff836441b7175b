import io.confluent.kafka.schemaregistry.CompatibilityPolicy;
import io.confluent.kafka.schemaregistry.ParsedSchema;
import io.confluent.kafka.schemaregistry.avro.AvroSchema;
import io.confluent.kafka.schemaregistry.client.rest.entities.SchemaReference;
import io.confluent.kafka.schemaregistry.json.JsonSchema;
import io.confluent.kafka.schemaregistry.protobuf.ProtobufSchema;
import java.util.List;

/** The same answers from the classes that Confluent's registry decides with. */
public class RegistryAnswers extends Answers {
  private static ParsedSchema load(String type, Source source) {
    // A reference's version stands for its text: the registry does not compare a reference with itself.
    List<SchemaReference> references = source.references().entrySet().stream()
        .map(entry -> new SchemaReference(entry.getKey(), entry.getKey(), entry.getValue().hashCode())).toList();
    ParsedSchema schema = switch (type) {
      case "AVRO" -> new AvroSchema(source.text(), references, source.references(), null, true);
      case "JSON" -> new JsonSchema(source.text(), references, source.references(), null);
      default -> new ProtobufSchema(source.text(), references, source.references(), null, null);
    };
    schema.validate(false);
    return schema;
  }

  @Override
  List<String> texts(String type, Source source) {
    ParsedSchema schema = load(type, source);
    return List.of(schema.canonicalString(), schema.normalize().canonicalString(), schema.formattedString("resolved"), "");
  }

  @Override
  List<String> findings(String type, Source reader, Source writer) {
    CompatibilityPolicy policy = System.getenv("LENIENT") != null ? CompatibilityPolicy.LENIENT : CompatibilityPolicy.STRICT;
    return load(type, reader).isBackwardCompatible(policy, load(type, writer));
  }

  public static void main(String[] arguments) {
    new RegistryAnswers().serve();
  }
}

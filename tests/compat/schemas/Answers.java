import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Answers the questions that tests/compat/schema_answers.c describes, with Apache Avro. A text that it does not have is empty. */
public class Answers {
  record Source(String text, Map<String, String> references) {}

  record Parsed(Schema schema, List<Schema> references) {}

  private static Parsed parse(Source source) {
    Schema.Parser parser = new Schema.Parser(NameValidator.STRICT_VALIDATOR);
    List<Schema> references = source.references().values().stream().map(parser::parse).toList();
    return new Parsed(parser.parse(source.text()), references);
  }

  @SuppressWarnings("deprecation")
  List<String> texts(String type, Source source) {
    Parsed parsed = parse(source);
    return List.of(parsed.schema().toString(parsed.references(), false), "", parsed.schema().toString(), "");
  }

  List<String> findings(String type, Source reader, Source writer) {
    Schema reading = parse(reader).schema(), writing = parse(writer).schema();
    try {
      return SchemaCompatibility.checkReaderWriterCompatibility(reading, writing).getResult().getIncompatibilities().stream()
          .map(finding -> finding.getType().toString()).toList();
    } catch (RuntimeException ambiguousAlias) {
      return List.of(ambiguousAlias.toString());
    }
  }

  private static Source source(String word) {
    List<String> parts = Arrays.stream(word.split(",", -1))
        .map(part -> new String(Base64.getDecoder().decode(part), StandardCharsets.UTF_8)).toList();
    Map<String, String> references = new LinkedHashMap<>();
    for (int i = 1; i < parts.size(); i += 2) references.put(parts.get(i), parts.get(i + 1));
    return new Source(parts.get(0), references);
  }

  private static String line(String word, List<String> texts) {
    StringBuilder line = new StringBuilder(word);
    for (String text : texts) line.append(' ').append(Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8)));
    return line.toString();
  }

  private String answer(String[] words) {
    try {
      if (words.length == 2) return line("texts", texts(words[0], source(words[1])));
      List<String> findings = findings(words[0], source(words[1]), source(words[2]));
      return line(findings.isEmpty() ? "reads" : "fails", findings);
    } catch (Exception | StackOverflowError refusal) {
      return line("refused", List.of(refusal.toString()));
    }
  }

  void serve() {
    try (PrintWriter out = new PrintWriter(System.out)) {
      new BufferedReader(new InputStreamReader(System.in)).lines().forEach(question -> out.println(answer(question.split(" ", -1))));
    }
  }

  public static void main(String[] arguments) {
    new Answers().serve();
  }
}

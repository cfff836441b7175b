import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/** Answers "decode" as tests/compat/schema_answers.c does, with Apache Avro and in its JSON encoding. Schemas have no references. */
public class AvroValues {
    private static String text(String word) { return new String(Base64.getDecoder().decode(word), StandardCharsets.UTF_8); }

    private static String line(String word, String text) {
        return word + " " + Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }

    private static byte[] decode(Schema schema, byte[] data) throws IOException {
        BinaryDecoder decoder = DecoderFactory.get().binaryDecoder(data, null);
        Object datum = new GenericDatumReader<>(schema, schema, new GenericData().setFastReaderEnabled(false)).read(null, decoder);
        if (!decoder.isEnd()) throw new IOException("bytes follow the end");
        ByteArrayOutputStream json = new ByteArrayOutputStream();
        Encoder encoder = EncoderFactory.get().jsonEncoder(schema, json);
        new GenericDatumWriter<>(schema).write(datum, encoder);
        encoder.flush();
        return json.toByteArray();
    }

    private static String answer(String[] words) {
        try {
            Schema schema = new Schema.Parser().parse(text(words[2]));
            return line("fits", HexFormat.of().formatHex(decode(schema, HexFormat.of().parseHex(text(words[3])))));
        } catch (Exception | StackOverflowError | OutOfMemoryError refusal) {
            return line("refused", refusal.toString());
        }
    }

    public static void main(String[] arguments) {
        try (PrintWriter out = new PrintWriter(System.out)) {
            new BufferedReader(new InputStreamReader(System.in)).lines().forEach(question -> out.println(answer(question.split(" ", -1))));
        }
    }
}

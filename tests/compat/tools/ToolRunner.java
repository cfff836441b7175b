import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import org.apache.kafka.common.utils.Exit;

/** Runs many of Kafka's tools in one JVM. Reads lines of a class and its arguments, between tabs; answers "STATUS BASE64-OF-STDOUT". */
public class ToolRunner {
    private static final ByteArrayOutputStream captured = new ByteArrayOutputStream();
    private static String outcome;

    /** Only the first end counts: a tool may catch the error that stands for its exit, and go on. */
    private static void end(int status) {
        if (outcome == null) outcome = status + " " + Base64.getEncoder().encodeToString(captured.toByteArray());
    }

    public static void main(String[] unused) throws Exception {
        PrintStream answers = System.out;
        System.setOut(new PrintStream(captured, true, StandardCharsets.UTF_8));
        Exit.setExitProcedure((status, message) -> {
            end(status);
            throw new Error("exit");
        });
        BufferedReader calls = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = calls.readLine()) != null; ) {
            String[] words = line.split("\t", -1);
            captured.reset();
            outcome = null;
            try {
                Class.forName(words[0]).getMethod("main", String[].class).invoke(null, (Object) Arrays.copyOfRange(words, 1, words.length));
                end(0);
            } catch (InvocationTargetException e) {
                end(1);
            }
            answers.println(outcome);
        }
        System.exit(0);
    }
}

import io.confluent.kafka.schemaregistry.RestApp;
import io.confluent.kafka.schemaregistry.rest.RestApiCompatibilityTest;
import io.confluent.kafka.schemaregistry.rest.RestApiContextTest;
import io.confluent.kafka.schemaregistry.rest.RestApiModeTest;
import io.confluent.kafka.schemaregistry.rest.RestApiRegisterSchemaTagsTest;
import io.confluent.kafka.schemaregistry.rest.RestApiTest;
import io.confluent.kafka.schemaregistry.rest.RestApiTransitiveCompatibilityTest;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Map;
import java.util.Scanner;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Prints the names of all tests in one line. Then it runs a test for each line "NAME URL", and answers "ok" or the failure. */
public class RestTests
{
    /** `level` is the default compatibility of the server that the test expects. */
    record Case(Object suite, Method method, String level) {}

    static final Map<String, Case> CASES = new TreeMap<>();

    static void add(String name, String level, Object suite)
    {
        for (Method method : suite.getClass().getMethods())
            if (method.isAnnotationPresent(Test.class)) CASES.put(name + "." + method.getName(), new Case(suite, method, level));
    }

    static String run(Case test, String url) throws Exception
    {
        RestApp app = new RestApp(url);
        if (!test.level.equals("BACKWARD")) app.restClient.updateCompatibility(test.level, ":.__GLOBAL:");
        test.suite.getClass().getMethod("setRestApp", RestApp.class).invoke(test.suite, app);
        try {
            test.method.invoke(test.suite);
            return "ok";
        } catch (InvocationTargetException wrapped) {
            Throwable failure = wrapped.getCause();
            return failure + " at line " +
                Arrays.stream(failure.getStackTrace())
                    .filter(frame -> frame.getMethodName().equals(test.method.getName()))
                    .map(StackTraceElement::getLineNumber)
                    .toList();
        }
    }

    public static void main(String[] arguments) throws Exception
    {
        PrintStream answers = System.out;
        System.setOut(System.err);
        add("avro", "NONE", new RestApiTest() {});
        add("json", "NONE", new io.confluent.kafka.schemaregistry.rest.json.RestApiTest() {});
        add("protobuf", "NONE", new io.confluent.kafka.schemaregistry.rest.protobuf.RestApiTest() {});
        add("context", "NONE", new RestApiContextTest() {});
        add("tags", "NONE", new RestApiRegisterSchemaTagsTest() {});
        add("mode", "BACKWARD", new RestApiModeTest() {});
        add("compatibility", "BACKWARD", new RestApiCompatibilityTest() {});
        add("transitive", "BACKWARD_TRANSITIVE", new RestApiTransitiveCompatibilityTest() {});
        answers.println(String.join(" ", CASES.keySet()));
        for (Scanner orders = new Scanner(System.in); orders.hasNext();)
            answers.println(run(CASES.get(orders.next()), orders.next()).replaceAll("\\s+", " "));
    }
}

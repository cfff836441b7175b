import java.io.PrintStream;
import java.util.Locale;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs a class of JUnit tests, but not their variants for the classic protocol, and prints TAP. What the tests print goes to stderr.
 *
 *   java RunTests CLASS [METHOD-REGEX]
 */
public final class RunTests implements TestExecutionListener, ExecutionCondition {
    private static final PrintStream TAP = System.out;
    private static String className, methods;
    private static int failures;

    /** A variant names its protocol, or its last argument says whether it is the new one. */
    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        String variant = context.getDisplayName().toLowerCase(Locale.ROOT);
        boolean isVariant = context.getUniqueId().contains("test-template-invocation");
        boolean isClassic = isVariant && (variant.contains("classic") || !variant.matches(".*\\bstreams\\b.*") && variant.endsWith("false"));
        boolean isAsked = context.getTestMethod().map(method -> method.getName().matches(methods)).orElse(true);
        return isAsked && !isClassic ? ConditionEvaluationResult.enabled(null) : ConditionEvaluationResult.disabled(null);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        boolean hasFailed = result.getStatus() == TestExecutionResult.Status.FAILED;
        if (!test.isTest() && !hasFailed) return;
        String method = test.getSource().orElse(null) instanceof MethodSource source ? source.getMethodName() : "";
        String name = className + "." + method + (test.getDisplayName().startsWith(method + "(") ? "" : " " + test.getDisplayName());
        String reason = result.getThrowable().map(thrown -> thrown.toString().lines().findFirst().orElse("")).orElse("");
        result.getThrowable().ifPresent(Throwable::printStackTrace);
        failures += hasFailed ? 1 : 0;
        TAP.println(hasFailed ? "not ok - " + name + ": " + reason : "ok - " + name + (reason.isEmpty() ? "" : " # SKIP " + reason));
    }

    public static void main(String[] arguments) {
        className = arguments[0].substring(arguments[0].lastIndexOf('.') + 1);
        methods = arguments.length > 1 ? arguments[1] : ".*";
        System.setOut(System.err);
        LauncherFactory.create().execute(LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(arguments[0]))
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            .configurationParameter("junit.jupiter.extensions.autodetection.include", "RunTests").build(), new RunTests());
        Runtime.getRuntime().halt(failures > 0 ? 1 : 0); // the tests leave threads behind
    }
}

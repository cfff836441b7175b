import java.io.IOException;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** A broker that lives as long as the tests of one class. */
final class Skiff implements BeforeAllCallback, AfterAllCallback {
    private Process broker;
    private String bootstrap;

    String bootstrap() {
        return bootstrap;
    }

    @Override
    public void beforeAll(ExtensionContext context) throws IOException {
        broker = new ProcessBuilder("skiff", "server", "--port", "0", "--print-bootstrap", "--exit-with-parent")
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        bootstrap = broker.inputReader().readLine();
        if (bootstrap == null) throw new IOException("skiff has not started: see its log on stderr");
    }

    @Override
    public void afterAll(ExtensionContext context) throws InterruptedException {
        if (broker == null) return;
        broker.destroy();
        broker.waitFor();
    }
}

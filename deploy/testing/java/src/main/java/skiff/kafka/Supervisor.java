package skiff.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongFunction;

/** Runs {@code skiff server --nodes}, and talks to it over its stdin and the nodes' admin ports. */
final class Supervisor {
    static final int TIMEOUT_MS = 30_000;
    private static final long RETRY_NS = 20_000_000;

    /** A failover may end this. */
    static final class Unavailable extends IllegalStateException {
        private static final long serialVersionUID = 1;

        Unavailable(String message) { super(message); }
    }

    final String bootstrap;
    final List<Node> nodes;
    final Rules rules = new Rules(this);
    volatile List<Node> running;
    private final Process process;

    Supervisor(List<String> options) {
        try {
            var command = new ArrayList<>(List.of(Program.find(), "server", "--nodes", "1", "--port", "0"));
            command.addAll(List.of("--print-json", "--stdin-commands", "--exit-with-parent", "--allow-faults"));
            command.addAll(options);
            process = new ProcessBuilder(command).start();
            Json addresses = reply();
            bootstrap = addresses.get("bootstrap").text();
            running = nodes = addresses.get("nodes").items().stream().map(node -> new Node(this, node)).toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    synchronized Json command(String line) {
        try {
            process.outputWriter(UTF_8).append(line).append('\n').flush();
            Json reply = reply();
            running = reply.get("running").items().stream().map(id -> nodes.get((int) id.number())).toList();
            if (reply.get("error").text() != null) throw new IllegalStateException(reply.get("error").text());
            return reply;
        } catch (IOException e) {
            throw new UncheckedIOException("the cluster has stopped", e);
        }
    }

    void stop() {
        running = List.of();
        process.destroy(); // also closes stdin
        process.onExit().join();
    }

    Node runningNode() { return running.stream().findFirst().orElseThrow(() -> new IllegalStateException("no node is running")); }

    Json request(String method, String path, Map<String, ?> body) {
        try {
            var call = (HttpURLConnection) URI.create(runningNode().adminUrl() + path).toURL().openConnection(Proxy.NO_PROXY);
            call.setRequestMethod(method);
            call.setRequestProperty("Connection", "close");
            call.setRequestProperty("Content-Type", "application/json");
            call.setRequestProperty("Accept", "application/json");
            call.setReadTimeout(TIMEOUT_MS);
            call.setDoOutput(body != null);
            if (body != null) call.getOutputStream().write(Json.write(body).getBytes(UTF_8));
            int status = call.getResponseCode();
            try (var stream = status < 400 ? call.getInputStream() : call.getErrorStream()) {
                Json answer = Json.parse(new String(stream.readAllBytes(), UTF_8));
                // The rules of a resumed node are not found until it is unfenced.
                if (status >= 500 || (status >= 400 && method.equals("DELETE"))) throw new Unavailable(answer.get("error").text());
                if (status >= 400) throw new IllegalArgumentException(answer.get("error").text());
                return answer;
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static <T> T retry(LongFunction<T> attempt) {
        for (long began = System.nanoTime();; LockSupport.parkNanos(RETRY_NS)) {
            long waitedMs = (System.nanoTime() - began) / 1_000_000;
            try {
                return attempt.apply(waitedMs);
            } catch (Unavailable e) {
                if (waitedMs > TIMEOUT_MS || Thread.currentThread().isInterrupted()) throw e;
            }
        }
    }

    private Json reply() throws IOException {
        String line = process.inputReader(UTF_8).readLine();
        if (line != null) return Json.parse(line);
        String reason = new String(process.getErrorStream().readAllBytes(), UTF_8).strip();
        throw new IllegalStateException(reason.isEmpty() ? "the cluster has stopped" : reason);
    }
}

package skiff.kafka;

import java.util.Map;
import java.util.TreeMap;

/** Which requests fail, and how: {@code new Fault().api("Produce").topic("orders").loseAnswer()}. */
public final class Fault {
    /** The code that runs under a fault. */
    public interface Block<E extends Exception> {
        void run() throws E;
    }

    final Map<String, Object> rule = new TreeMap<>(Map.of("times", 1));

    public Fault api(String name) { return with("api", name); }
    public Fault topic(String name) { return with("topic", name); }
    public Fault group(String name) { return with("group", name); }
    public Fault clientId(String name) { return with("client_id", name); }
    public Fault error(String name) { return with("error", name); }
    public Fault errorAfter(String name) { return with("error_after", name); }
    public Fault loseAnswer() { return with("lose_answer", true); }
    public Fault close() { return with("close", true); }
    public Fault hang() { return with("hang", true); }
    public Fault delayMs(int milliseconds) { return with("delay_ms", milliseconds); }
    public Fault throttleMs(int milliseconds) { return with("throttle_ms", milliseconds); }
    public Fault after(int requests) { return with("after", requests); }
    public Fault rate(double share) { return with("rate", share); }
    public Fault seed(long seed) { return with("seed", seed); }
    public Fault anyError() { return with("any_error", true); }

    /** The default is 1. */
    public Fault times(int requests) { return with("times", requests); }

    /** Removes the limit of {@link #times}. */
    public Fault unlimited() {
        rule.remove("times");
        return this;
    }

    private Fault with(String name, Object value) {
        rule.put(name, value);
        return this;
    }
}

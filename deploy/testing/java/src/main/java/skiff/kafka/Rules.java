package skiff.kafka;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** Tracks the rules of fault blocks. A node that ends forgets its rules, hits and ids, and a paused one misses a removal. */
final class Rules {
    static final class Rule {
        private final Set<Node> nodes = new HashSet<>(); // that have it
        private boolean hit;
        private boolean closed;
    }

    private final Supervisor supervisor;
    private final Map<String, Rule> byId = new HashMap<>();

    Rules(Supervisor supervisor) { this.supervisor = supervisor; }

    synchronized Rule add(Fault fault) {
        String id;
        // Restarted nodes may choose an id that a paused one still has.
        while (byId.containsKey(id = supervisor.request("POST", "/faults", fault.rule).get("id").text())) remove(id);
        var rule = new Rule();
        rule.nodes.addAll(supervisor.running);
        byId.put(id, rule);
        return rule;
    }

    /** Returns whether the rule was hit. */
    synchronized boolean close(Rule rule) {
        rule.closed = true;
        removeClosed();
        return rule.hit;
    }

    synchronized void aroundCommand(String verb, Node node, Runnable command) {
        if (supervisor.running.contains(node) && byId.values().stream().anyMatch(rule -> rule.nodes.contains(node) && !rule.hit)) {
            for (Json status : supervisor.request("GET", "/faults", null).get("faults").items()) {
                Rule rule = byId.get(status.get("id").text());
                if (rule != null) rule.hit |= status.get("hits").number() > 0;
            }
        }
        if (verb.equals("kill") || verb.equals("restart")) byId.values().forEach(rule -> rule.nodes.remove(node));
        command.run();
        removeClosed();
    }

    private void removeClosed() {
        byId.forEach((id, rule) -> {
            if (rule.closed && rule.nodes.removeAll(supervisor.running)) rule.hit |= remove(id).get("hits").number() > 0;
        });
        byId.values().removeIf(rule -> rule.nodes.isEmpty());
    }

    private Json remove(String id) { return Supervisor.retry(waitedMs -> supervisor.request("DELETE", "/faults/" + id, null)); }
}

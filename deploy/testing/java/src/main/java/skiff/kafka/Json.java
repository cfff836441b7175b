package skiff.kafka;

import static java.util.stream.Collectors.joining;

import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Reads the JSON that skiff writes, which has no white space. A library could clash with the version that the application uses. */
record Json(Object value) {
    static Json parse(String text) { return new Json(new Parser(text).value()); }

    static String write(Object value) {
        return switch (value) {
            case Map<?, ?> map -> map.keySet().stream().map(key -> write(key) + ":" + write(map.get(key))).collect(joining(",", "{", "}"));
            case List<?> list -> list.stream().map(Json::write).collect(joining(",", "[", "]"));
            case byte[] bytes -> '"' + Base64.getEncoder().encodeToString(bytes) + '"';
            case String text -> text.chars().mapToObj(Json::escape).collect(joining("", "\"", "\""));
            case null, default -> String.valueOf(value);
        };
    }

    private static String escape(int c) { return c < ' ' || c == '"' || c == '\\' ? "\\u%04x".formatted(c) : String.valueOf((char) c); }

    Json get(String name) { return new Json(((Map<?, ?>) value).get(name));
    }
    List<Json> items() { return ((List<?>) value).stream().map(Json::new).toList(); }
    String text() { return (String) value; }
    long number() { return value == null ? -1 : Long.parseLong(text()); }
    byte[] bytes() { return value == null ? null : Base64.getDecoder().decode(text()); }
    boolean is(String text) { return text.equals(value); }

    /** Numbers, true and false stay text. */
    private static final class Parser {
        private final String text;
        private int at;

        Parser(String text) { this.text = text; }

        Object value() {
            if (take('"')) return string();
            if (take('[')) {
                var items = new ArrayList<>();
                for (; !take(']'); take(',')) items.add(value());
                return items;
            }
            if (take('{')) {
                var members = new HashMap<>();
                for (; !take('}'); take(',')) {
                    Object name = value();
                    take(':');
                    members.put(name, value());
                }
                return members;
            }
            int start = at++;
            while (",]}".indexOf(text.charAt(at)) < 0) at++;
            return text.startsWith("null", start) ? null : text.substring(start, at);
        }

        private String string() {
            var out = new StringBuilder();
            while (!take('"')) out.append(take('\\') ? escaped() : text.charAt(at++));
            return out.toString();
        }

        private char escaped() {
            if (!take('u')) return "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(text.charAt(at++)));
            at += 4;
            return (char) Integer.parseInt(text, at - 4, at, 16);
        }

        private boolean take(char expected) {
            boolean isThere = text.charAt(at) == expected;
            if (isThere) at++;
            return isThere;
        }
    }
}

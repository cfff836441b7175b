package skiff.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/** A record of a topic. Its key and value may be null. Records and headers are compared by their bytes, and not by their arrays. */
public record StoredRecord(int partition, long offset, long timestamp, byte[] key, byte[] value, List<Header> headers) {
    public record Header(String key, byte[] value) {
        @Override
        public boolean equals(Object other) {
            return other instanceof Header that && Objects.equals(key, that.key) && Arrays.equals(value, that.value);
        }

        @Override
        public int hashCode() {
            return Objects.hash(key, Arrays.hashCode(value));
        }

        @Override
        public String toString() {
            return "Header[key=%s, value=%s]".formatted(key, textOf(value));
        }
    }

    /** The key as UTF-8, or null. */
    public String keyText() { return textOf(key); }

    /** The value as UTF-8, or null. */
    public String valueText() { return textOf(value); }

    @Override
    public boolean equals(Object other) {
        return other instanceof StoredRecord that && Arrays.deepEquals(parts(), that.parts());
    }

    @Override
    public int hashCode() {
        return Arrays.deepHashCode(parts());
    }

    @Override
    public String toString() {
        String format = "StoredRecord[partition=%s, offset=%s, timestamp=%s, key=%s, value=%s, headers=%s]";
        return format.formatted(partition, offset, timestamp, keyText(), valueText(), headers);
    }

    private Object[] parts() { return new Object[] {partition, offset, timestamp, key, value, headers}; }

    private static String textOf(byte[] bytes) { return bytes == null ? null : new String(bytes, UTF_8); }

    static StoredRecord of(Json row) {
        var headers = row.get("headers").items().stream().map(pair -> new Header(pair.get("key").text(), pair.get("value").bytes()));
        return new StoredRecord((int) row.get("partition").number(), row.get("offset").number(), row.get("timestamp").number(),
                                row.get("key").bytes(), row.get("value").bytes(), headers.toList());
    }
}

package skiff.kafka;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Base64;
import java.util.List;

/** A record of a topic. Its key and value may be null. */
public record StoredRecord(int partition, long offset, long timestamp, byte[] key, byte[] value, List<Header> headers) {
    public record Header(String key, byte[] value) {}

    static StoredRecord of(Json row) {
        int partition = (int) row.get("partition").number();
        long offset = row.get("offset").number();
        if (row.get("truncated").is("true"))
            throw new IllegalStateException("offset " + offset + " of partition " + partition +
                                            " is too large for records(): use a consumer");
        var headers = row.get("headers").items().stream().map(StoredRecord::header).toList();
        return new StoredRecord(partition, offset, row.get("timestamp").number(), bytes(row.get("key")), bytes(row.get("value")), headers);
    }

    private static Header header(Json pair) { return new Header(new String(bytes(pair.get("key")), UTF_8), bytes(pair.get("value"))); }

    private static byte[] bytes(Json field) {
        if (field.value() == null) return null;
        return field.value() instanceof String text ? text.getBytes(UTF_8) : Base64.getDecoder().decode(field.get("base64").text());
    }
}

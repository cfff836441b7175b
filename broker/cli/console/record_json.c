#include "broker/cli/console/record_json.h"

#include "common/charset.h"
#include "common/checked.h"

#define RECORD_BYTES_MAX                                                                                                                   \
    ((size_t)1200 << 10) /* above the default of max.message.bytes; fits an answer even if every byte needs an escape */
#define HEADERS_MAX       1000
#define DECODED_BYTES_MAX ((size_t)1 << 20)

struct record_room {
    size_t bytes;
    bool is_truncated;
};

/* Control characters count as binary: a number in four bytes is often valid UTF-8. */
static bool is_record_text(struct slice bytes)
{
    for (size_t at = 0, size = 0; at < bytes.n; at += size) {
        uint8_t c = bytes.p[at];
        size = charset_utf8_size(bytes.p + at, bytes.n - at);
        if (size == 0 || (c < ' ' && c != '\t' && c != '\n' && c != '\r')) return false;
    }
    return true;
}

static void put_record_bytes(struct json *json, const char *key, struct slice bytes, struct record_room *room)
{
    struct slice shown = slice_make(bytes.p, min_size(bytes.n, room->bytes));
    room->bytes -= shown.n;
    room->is_truncated |= shown.n < bytes.n;
    if (is_record_text(bytes)) {
        json_put_text(json, key, shown);
        return;
    }
    json_begin_object(json, key);
    json_put_base64(json, "base64", shown);
    json_end(json);
}

static void put_key_and_value(struct json *json, struct slice key, struct slice value, struct record_room *room)
{
    put_record_bytes(json, "key", key, room);
    put_record_bytes(json, "value", value, room);
}

struct decoded_value page_decode_record(struct record_codec *codec, struct record record, bool is_key)
{
    struct slice schema = SLICE_NULL;
    for (struct record_header header; record_next_header(&record, &header);)
        if (slice_equal_str(header.key, is_key ? VALUE_KEY_HEADER : VALUE_VALUE_HEADER)) schema = header.value;
    return record_codec_decode(codec, is_key ? record.key : record.value, schema);
}

/* The JSON is a string, because a browser's parser would round integers of 64 bits. */
static void put_decoded_value(struct json *json, const char *key, struct decoded_value decoded)
{
    if (!decoded.json.p && !decoded.failure) return;
    json_begin_object(json, key);
    json_put_known(json, "schema_id", decoded.schema_id);
    json_put_text(json, "schema_type", slice_str(decoded.schema_type));
    if (decoded.failure || decoded.json.n > DECODED_BYTES_MAX)
        json_put_text(json, "error", slice_str(decoded.failure ? decoded.failure : "its JSON has more than 1 MiB"));
    else
        json_put_text(json, "json", decoded.json);
    json_end(json);
}

void page_put_record(struct json *json, const struct scan_pick *pick, struct record_codec *codec)
{
    struct record record = pick->record;
    struct record_room room = {RECORD_BYTES_MAX, record.header_count > HEADERS_MAX};
    struct record_header header;
    json_begin_object(json, NULL);
    json_put_number(json, "partition", pick->range->row->partition);
    json_put_number(json, "offset", record.offset);
    json_put_known(json, "timestamp", record.timestamp);
    if (pick->transaction.is_marker) record.key = record.value = SLICE_NULL;
    put_key_and_value(json, record.key, record.value, &room);
    if (codec) put_decoded_value(json, "decoded_key", page_decode_record(codec, record, true));
    if (codec) put_decoded_value(json, "decoded_value", page_decode_record(codec, record, false));
    json_begin_array(json, "headers");
    for (size_t i = 0; i < HEADERS_MAX && record_next_header(&record, &header); i++) {
        json_begin_object(json, NULL);
        put_key_and_value(json, header.key, header.value, &room);
        json_end(json);
    }
    json_end(json);
    if (pick->transaction.state) {
        json_put_text(json, "transaction", slice_str(pick->transaction.state));
        json_put_number(json, "producer_id", pick->transaction.producer_id);
    }
    if (pick->transaction.is_marker) json_put_flag(json, "marker", true);
    if (room.is_truncated) json_put_flag(json, "truncated", true);
    json_end(json);
}

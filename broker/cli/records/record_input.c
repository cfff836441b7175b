#include "broker/cli/records/record_input.h"

#include "broker/cli/command/units.h"
#include "broker/cli/reader/json_text.h"
#include "broker/registry/formats/decimal.h"
#include "common/array.h"
#include "common/base64.h"
#include "common/charset.h"
#include "common/crc32c.h"
#include "common/str.h"

/* The members of a key or value, by what follows its name. The last is "decoded_key" or "decoded_value" of the older download. */
enum part_member { OWN, BASE64, SCHEMA_ID, SUBJECT, VERSION, MESSAGE, DECODER, ERROR, BAD, WARNING, CHECKSUM, DOWNLOADED, PART_MEMBERS };
static const char *const PART_ENDINGS[DOWNLOADED] = {"",         "_base64", "_schema_id", "_subject", "_version", "_message",
                                                     "_decoder", "_error",  "_bad",       "_warning", "_crc32c"};

struct input_parser {
    struct arena *arena;
    const char *fault;
};

/* ---- single members; a member that is missing or null has a null slice ---- */

static void expect_member(struct input_parser *p, const char *name, const char *wanted)
{
    if (!p->fault) p->fault = ARENA_TEXT(p->arena, "its %s must be %s", name, wanted);
}

static struct slice unless_json_null(struct slice json) { return json.p && json.p[0] == 'n' ? SLICE_NULL : json; }
static bool is_json_string(struct slice json) { return json.p && json.p[0] == '"'; }

static struct slice read_member_text(struct input_parser *p, const char *name, struct slice json)
{
    if (is_json_string(json)) return json_text_unescaped(p->arena, slice_make(json.p + 1, json.n - 2));
    if (unless_json_null(json).p) expect_member(p, name, "a string");
    return SLICE_NULL;
}

static const char *read_member_name(struct input_parser *p, const char *name, struct slice json)
{
    struct slice text = read_member_text(p, name, json);
    return text.p ? arena_text(p->arena, text) : NULL;
}

/* -1 if there is none. */
static int64_t read_member_number(struct input_parser *p, const char *name, struct slice json, unsigned bits)
{
    struct decimal number;
    uint64_t whole = 0;
    if (!unless_json_null(json).p) return -1;
    if (decimal_parse(json, &number) && decimal_to_integer(&number, bits, true, &whole) && (int64_t)whole >= -1) return (int64_t)whole;
    expect_member(p, name, "a whole number that is not negative");
    return -1;
}

static struct slice read_member_base64(struct input_parser *p, const char *name, struct slice json)
{
    struct slice text = read_member_text(p, name, json), bytes = text.p ? base64_decode(p->arena, BASE64_PADDED, text) : SLICE_NULL;
    if (text.p && !bytes.p) expect_member(p, name, "in base64");
    return bytes;
}

/* Bytes are a string, or an object with only the member "base64". Null for other JSON. */
static struct slice read_member_bytes(struct input_parser *p, const char *name, struct slice json)
{
    if (is_json_string(json)) return read_member_text(p, name, json);
    if (!json.p || json.p[0] != '{') return SLICE_NULL;
    struct json_items items = json_items_of(json);
    struct slice member, first, second;
    bool has_base64 = json_items_next(&items, &member, &first) && slice_equal_str(member, "base64") && is_json_string(first);
    return has_base64 && !json_items_next(&items, &member, &second) ? read_member_base64(p, name, first) : SLICE_NULL;
}

static struct slice find_input_member(struct slice object, const char *wanted)
{
    struct slice name, value, found = SLICE_NULL;
    if (!object.p || object.p[0] != '{') return SLICE_NULL;
    for (struct json_items items = json_items_of(object); json_items_next(&items, &name, &value);)
        if (slice_equal_str(name, wanted)) found = value;
    return unless_json_null(found);
}

/* ---- headers ---- */

static struct record_header read_input_header(struct input_parser *p, struct slice json)
{
    struct slice value = find_input_member(json, "value");
    struct slice exact = read_member_base64(p, "header's key_base64", find_input_member(json, "key_base64"));
    struct record_header header = {read_member_bytes(p, "header's key", find_input_member(json, "key")),
                                   read_member_bytes(p, "header's value", value)};
    if (exact.p && (!header.key.p || slice_equal(header.key, charset_legible(p->arena, exact)))) header.key = exact;
    if (!header.key.p || (value.p && !header.value.p)) expect_member(p, "headers", "objects such as {\"key\":\"NAME\",\"value\":\"TEXT\"}");
    return header;
}

static void read_input_headers(struct input_parser *p, struct slice json, struct input_record *record)
{
    size_t capacity = 0;
    struct slice name, header;
    record->headers = NULL;
    record->header_count = 0;
    if (!unless_json_null(json).p) return;
    if (json.p[0] != '[') expect_member(p, "headers", "an array");
    for (struct json_items items = json_items_of(json); !p->fault && json_items_next(&items, &name, &header);) {
        ARRAY_GROW_IN(p->arena, record->headers, record->header_count, capacity, 4);
        record->headers[record->header_count++] = read_input_header(p, header);
    }
}

/* ---- key and value ---- */

/* The older download has the bytes under the part's own name, and their JSON as a string beside them. */
static void read_downloaded_part(struct input_parser *p, const struct slice *members, struct input_part *part)
{
    part->schema_id = (int32_t)read_member_number(p, "schema_id", find_input_member(members[DOWNLOADED], "schema_id"), 32);
    struct slice decoded = find_input_member(members[DOWNLOADED], "json");
    part->is_decoded = decoded.p != NULL;
    if (!decoded.p || (members[OWN].p && !part->bytes.p)) return;
    part->json = json_text_trim(is_json_string(decoded) ? read_member_text(p, "json", decoded) : decoded);
    part->is_downloaded = true;
    part->has_editable_bytes = is_json_string(members[OWN]);
    if (!json_text_is_value(part->json)) expect_member(p, "decoded key or value", "valid JSON");
}

static bool has_json_checksum(struct slice json, int64_t checksum)
{
    if (!json.p || checksum < 0) return false;
    LOCAL_WRITER(compact, 0);
    json_text_compact(json, false, &compact);
    return crc32c(writer_slice(&compact)) == checksum;
}

static struct input_part read_input_part(struct input_parser *p, enum part_side side, const struct slice *members)
{
    const char *name = part_side_name(side);
    struct input_part part = {.bytes = read_member_base64(p, side == PART_KEY ? "key_base64" : "value_base64", members[BASE64]),
                              .schema_id = (int32_t)read_member_number(p, "schema id", members[SCHEMA_ID], 32),
                              .version = (int32_t)read_member_number(p, "version", members[VERSION], 32),
                              .subject = read_member_name(p, "subject", members[SUBJECT]),
                              .message = read_member_name(p, "message", members[MESSAGE]),
                              .decoder = read_member_name(p, "decoder", members[DECODER])};
    part.is_decoded = part.bytes.p || part.decoder || (members[SCHEMA_ID].p && !members[ERROR].p);
    if (part.is_decoded) {
        part.json = part.bytes.p ? members[OWN] : unless_json_null(members[OWN]);
        part.is_unchanged = part.bytes.p && has_json_checksum(part.json, read_member_number(p, "checksum", members[CHECKSUM], 64));
        return part;
    }
    part.bytes = read_member_bytes(p, name, members[OWN]);
    part.json = part.bytes.p ? SLICE_NULL : unless_json_null(members[OWN]);
    if (members[DOWNLOADED].p) read_downloaded_part(p, members, &part);
    return part;
}

/* False if the member belongs to neither. */
static bool take_part_member(struct slice members[PART_SIDES][PART_MEMBERS], struct slice name, struct slice value)
{
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++) {
        size_t size = strlen(part_side_name(side));
        enum part_member member = slice_equal_str(name, side == PART_KEY ? "decoded_key" : "decoded_value") ? DOWNLOADED : PART_MEMBERS;
        for (enum part_member each = OWN; member == PART_MEMBERS && each < DOWNLOADED && str_begins_with(name, part_side_name(side));
             each++)
            if (slice_equal_str(slice_make(name.p + size, name.n - size), PART_ENDINGS[each])) member = each;
        if (member == PART_MEMBERS) continue;
        members[side][member] = value;
        return true;
    }
    return false;
}

/* ---- the record ---- */

static void read_input_timestamp(struct input_parser *p, struct slice json, int64_t now_ms, struct input_record *record)
{
    if (!is_json_string(json))
        record->timestamp = read_member_number(p, "timestamp", json, 64);
    else if (!units_parse_time(read_member_text(p, "timestamp", json), now_ms, &record->timestamp))
        expect_member(p, "timestamp", "milliseconds since 1970, or " UNITS_TIME_HINT);
}

static void take_record_member(struct input_parser *p, struct slice name, struct slice value, int64_t now_ms, struct input_record *record)
{
    if (slice_equal_str(name, "topic"))
        record->topic = read_member_name(p, "topic", value);
    else if (slice_equal_str(name, "partition"))
        record->partition = (int32_t)read_member_number(p, "partition", value, 32);
    else if (slice_equal_str(name, "offset"))
        record->offset = read_member_number(p, "offset", value, 64);
    else if (slice_equal_str(name, "timestamp"))
        read_input_timestamp(p, value, now_ms, record);
    else if (slice_equal_str(name, "headers"))
        read_input_headers(p, value, record);
    else if (slice_equal_str(name, "marker"))
        record->is_marker = slice_equal_str(value, "true");
    else if (slice_equal_str(name, "truncated"))
        record->is_truncated = slice_equal_str(value, "true");
    else if (slice_equal_str(name, "transaction"))
        record->is_uncommitted = slice_equal_str(value, "\"aborted\"") || slice_equal_str(value, "\"pending\"");
    else if (!record->unknown_member.p && !str_list_has(SLICE_LITERAL("timestamp_type,producer_id,checksum"), name))
        record->unknown_member = name;
}

const char *record_input_parse(struct slice json, int64_t now_ms, struct arena *arena, struct input_record *record)
{
    struct input_parser p = {.arena = arena};
    struct slice members[PART_SIDES][PART_MEMBERS] = {0}, name, value;
    *record = (struct input_record){.partition = -1, .offset = -1, .timestamp = -1};
    if (json.p[0] != '{') return "it is no JSON object";
    for (struct json_items items = json_items_of(json); json_items_next(&items, &name, &value);) {
        name = json_text_unescaped(arena, name);
        if (!take_part_member(members, name, value)) take_record_member(&p, name, value, now_ms, record);
    }
    const struct slice *of_value = members[PART_VALUE];
    if (!of_value[OWN].p && !of_value[BASE64].p && !find_input_member(of_value[DOWNLOADED], "json").p)
        return "it has no member \"value\", which is null for a tombstone; without --records, each line is a value";
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++) record->parts[side] = read_input_part(&p, side, members[side]);
    return p.fault;
}

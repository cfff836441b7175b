#include "broker/cli/console/posted_record.h"

#include "broker/cli/schemas/record_codec.h"
#include "common/array.h"
#include "common/str.h"

#define KEPT_PARTS  "key,value,headers,timestamp"
#define NOT_WRITTEN "the record was not written: "

static bool keeps_part(const struct page_job *job, const char *part)
{
    struct slice keep = page_parameter(job, "keep");
    return page_parameter(job, "source").p && str_list_has(keep.p ? keep : SLICE_LITERAL("key,value,headers"), slice_str(part));
}

/* A part that the request gives and also keeps would be dropped in silence. */
static bool check_kept_parts(struct page_job *job)
{
    static const char *const CONFLICTS[][2] = {{"key", "key"},         {"key", "key_subject"}, {"value", "value_subject"},
                                               {"value", "tombstone"}, {"headers", "header"},  {"headers", "source_header"}};
    struct slice keep = page_parameter(job, "keep");
    if (!page_parameter(job, "source").p && (keep.p || page_parameter(job, "source_header").p))
        return page_fail(job, HTTP_BAD_REQUEST, "keep and source_header need source=TOPIC:PARTITION:OFFSET");
    for (struct slice rest = keep, part; keep.n > 0 && str_split(&rest, ',', &part);)
        if (!str_list_has(SLICE_LITERAL(KEPT_PARTS), part))
            return page_fail(job, HTTP_BAD_REQUEST, "keep must have some of " KEPT_PARTS ", not '%.*s'", SLICE_ARG(part));
    for (size_t i = 0; i < sizeof CONFLICTS / sizeof *CONFLICTS; i++)
        if (keeps_part(job, CONFLICTS[i][0]) && page_parameter(job, CONFLICTS[i][1]).p)
            return page_fail(job, HTTP_BAD_REQUEST, "%s has no effect, unless keep leaves out %s", CONFLICTS[i][1], CONFLICTS[i][0]);
    if (!keeps_part(job, "value") || job->body.n == 0) return true;
    return page_fail(job, HTTP_BAD_REQUEST, "the body has no effect, unless keep leaves out value");
}

static bool fetch_source_record(struct page_job *job, struct record_picks *source)
{
    struct slice text = page_parameter(job, "source");
    struct slice rest = text;
    struct slice topic;
    struct group_rows rows;
    struct record_place place;
    const char *why = NULL;
    if (!text.p) return true;
    if (!str_split(&rest, ':', &topic) || !page_parse_place(rest, &place))
        return page_fail(job, HTTP_BAD_REQUEST, "source must be TOPIC:PARTITION:OFFSET, not '%.*s'", SLICE_ARG(text));
    if (!page_find_topic(job, topic, &rows)) {
        if (job->status == HTTP_FORBIDDEN) job->source = PAGE_SOURCE_DENIED;
        return false;
    }
    group_measure_logs(job->client, &rows);
    unsigned status = page_fetch_record(job, &rows, place, source, &why);
    job->source = status == HTTP_FORBIDDEN ? PAGE_SOURCE_DENIED : source->count > 0 ? PAGE_SOURCE_READ : PAGE_SOURCE_UNREAD;
    if (status == HTTP_FORBIDDEN) return page_lacks_right(job, "Read the topic", topic);
    return status == HTTP_OK || page_fail(job, status, NOT_WRITTEN "offset %lld of %.*s-%d cannot be read: %s", (long long)place.offset,
                                          SLICE_ARG(topic), place.partition, why);
}

/* ---- encoding ---- */

/* A key or a value that is given as JSON. */
struct posted_part {
    const char *name, *subject, *version, *message;
    const struct record_part *original; /* the source's, as the subject decodes it; NULL without a source */
};

static bool is_encoded_like_source(struct page_job *job, enum part_side side)
{
    return slice_equal_str(slice_str(page_part_parameter(job, side, "version")), "source");
}

static bool keep_encoded_part(struct page_job *job, const struct posted_part *part, struct slice encoded, const struct value_error *error,
                              struct slice *bytes)
{
    if (!encoded.p) return page_fail(job, HTTP_BAD_REQUEST, NOT_WRITTEN "its %s does not fit: %s", part->name, error->message);
    *bytes = arena_copy(job->arena, encoded);
    return true;
}

static bool encode_by_version(struct page_job *job, const struct posted_part *part, struct slice *bytes)
{
    struct value_error error;
    struct record_encoder *encoder = record_codec_encoder(page_codec(job), slice_str(part->subject), part->version);
    if (!encoder) return page_fail(job, HTTP_BAD_REQUEST, NOT_WRITTEN "%s", record_codec_reason(job->codec));
    return keep_encoded_part(job, part, record_encode(encoder, slice_str(part->message), *bytes, &error), &error, bytes);
}

/* The one that has decoded the part. Its id also finds a version that is soft-deleted. */
static struct schema_match find_original_schema(struct page_job *job, const struct record_part *original)
{
    struct schema_supplier supplier = record_codec_supplier(page_codec(job));
    if (original->frame.id >= 0 || original->frame.guid.p) {
        struct schema_match match = supplier.find(supplier.user, original->subject, &original->frame);
        if (match.schema && slice_equal_str(slice_str(match.schema->subject), original->subject)) return match;
    }
    return supplier.latest(supplier.user, original->subject, true);
}

/* The topic's consumers expect the schema's id where it was: in front, in a header, or nowhere. */
static bool encode_like_source(struct page_job *job, const struct posted_part *part, struct slice *bytes)
{
    const struct record_part *original = part->original;
    struct value_error error;
    if (!original) return page_fail(job, HTTP_BAD_REQUEST, "%s_version=source needs source=TOPIC:PARTITION:OFFSET", part->name);
    struct schema_match match = {.reason = original->reason ? original->reason : "it is null"};
    if (original->is_json) match = find_original_schema(job, original);
    if (!match.schema)
        return page_fail(job, HTTP_BAD_REQUEST, NOT_WRITTEN "%s does not decode the source's %s: %s", part->subject, part->name,
                         match.reason);
    struct value_codec *values = match.schema->values;
    struct slice encoded =
        value_encode(values, original->frame.id > 0 ? original->frame.id : 1, slice_str(original->message), *bytes, &error);
    if (encoded.p) encoded = value_frame_like(values, encoded, &original->frame, job->arena);
    return keep_encoded_part(job, part, encoded, &error, bytes);
}

/* Turns JSON into the bytes of a schema of the part's subject, if one is given. */
static bool encode_posted_part(struct page_job *job, enum part_side side, struct posted_record *posted)
{
    struct slice *bytes = side == PART_KEY ? &posted->record.key : &posted->record.value;
    struct posted_part part = {.name = part_side_name(side),
                               .subject = page_part_parameter(job, side, "subject"),
                               .version = page_part_parameter(job, side, "version"),
                               .message = page_part_parameter(job, side, "message")};
    if (!part.subject && (part.version || part.message))
        return page_fail(job, HTTP_BAD_REQUEST, "%s_version and %s_message need %s_subject", part.name, part.name, part.name);
    if (!part.subject || !bytes->p) return true;
    struct decoder decoders[PART_SIDES] = {0};
    decoders[side] = (struct decoder){.kind = DECODER_SCHEMA, .subject = part.subject, .message = part.message};
    struct record_reader *reader = record_reader_create(record_codec_supplier(page_codec(job)), decoders);
    if (posted->source.count > 0) {
        record_reader_take_stored(reader, "", 0, NULL, posted->source.at->record);
        part.original = record_reader_part(reader, side, false);
        if (part.original->omission) posted->omissions[side] = arena_text(job->arena, slice_str(part.original->omission));
    }
    bool is_encoded = (is_encoded_like_source(job, side) ? encode_like_source : encode_by_version)(job, &part, bytes);
    record_reader_destroy(reader);
    return is_encoded;
}

/* ---- headers ---- */

struct posted_headers {
    struct record_header *at;
    size_t count, capacity;
};

static void add_posted_header(struct page_job *job, struct posted_headers *headers, struct record_header header)
{
    ARRAY_GROW_IN(job->arena, headers->at, headers->count, headers->capacity, 16);
    headers->at[headers->count++] = header;
}

/* A part that is encoded by a version has that one's id in front, and consumers would prefer the source's header to it. */
static bool is_header_outdated(struct page_job *job, struct record_header header)
{
    enum part_side side = value_is_id_header(header.key, true) ? PART_KEY : PART_VALUE;
    return value_is_id_header(header.key, side == PART_KEY) && page_part_parameter(job, side, "subject") &&
           !is_encoded_like_source(job, side);
}

static void copy_source_headers(struct page_job *job, struct record source, int64_t first, int64_t last, struct posted_headers *headers)
{
    struct record_header header;
    for (int64_t index = 0; index <= last && record_next_header(&source, &header); index++)
        if (index >= first && !is_header_outdated(job, header)) add_posted_header(job, headers, header);
}

/* `text` is INDEX or FIRST-LAST. */
static bool copy_chosen_headers(struct page_job *job, struct record source, struct slice text, struct posted_headers *headers)
{
    struct slice rest = text;
    struct slice start;
    int64_t first = 0;
    int64_t last = 0;
    if (!str_split(&rest, '-', &start) || !str_parse_i64(start, &first) || !str_parse_i64(rest.p ? rest : start, &last) || last < first ||
        last >= source.header_count)
        return page_fail(job, HTTP_BAD_REQUEST, "source_header counts the source's %d headers from 0, so it cannot be '%.*s'",
                         source.header_count, SLICE_ARG(text));
    copy_source_headers(job, source, first, last, headers);
    return true;
}

static bool add_given_header(struct page_job *job, struct slice text, struct posted_headers *headers)
{
    struct record_header header = {.value = text};
    if (!str_split(&header.value, ':', &header.key) || slice_is_null(header.value))
        return page_fail(job, HTTP_BAD_REQUEST, "header must be NAME:VALUE, not '%.*s'", SLICE_ARG(text));
    add_posted_header(job, headers, header);
    return true;
}

static bool read_posted_headers(struct page_job *job, struct record source, struct plain_record *record)
{
    struct posted_headers headers = {0};
    if (keeps_part(job, "headers")) copy_source_headers(job, source, 0, INT64_MAX, &headers);
    for (const struct page_parameter *each = job->parameters; each < job->parameters + job->order.parameter_count; each++) {
        if (slice_equal_str(each->name, "source_header") && !copy_chosen_headers(job, source, each->value, &headers)) return false;
        if (slice_equal_str(each->name, "header") && !add_given_header(job, each->value, &headers)) return false;
    }
    record->headers = headers.at;
    record->header_count = headers.count;
    return true;
}

bool posted_record_read(struct page_job *job, struct posted_record *posted)
{
    struct plain_record *record = &posted->record;
    int64_t is_tombstone = 0;
    *posted = (struct posted_record){0};
    if (!page_number(job, "tombstone", 0, 1, &is_tombstone) || !check_kept_parts(job)) return false;
    if (is_tombstone && job->body.n > 0) return page_fail(job, HTTP_BAD_REQUEST, "a tombstone has no value, so the body must be empty");
    if (!fetch_source_record(job, &posted->source)) return false;
    struct scan_pick source = posted->source.count > 0 ? *posted->source.at : (struct scan_pick){0};
    bool keeps_time = keeps_part(job, "timestamp") && source.record.timestamp >= 0;
    posted->compression = source.compression;
    posted->keeps_time = keeps_time;
    record->timestamp = keeps_time ? source.record.timestamp : env_wall_ms(client_env(job->client));
    record->key = keeps_part(job, "key") ? source.record.key : page_parameter(job, "key");
    record->value = keeps_part(job, "value") ? source.record.value : job->body;
    if (is_tombstone) record->value = SLICE_NULL;
    return encode_posted_part(job, PART_KEY, posted) && encode_posted_part(job, PART_VALUE, posted) &&
           read_posted_headers(job, source.record, record);
}

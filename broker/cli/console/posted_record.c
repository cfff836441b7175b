#include "broker/cli/console/posted_record.h"

#include "broker/cli/schemas/record_codec.h"
#include "common/str.h"

#define KEPT_PARTS "key,value,headers,timestamp"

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
    struct slice place = text;
    struct slice topic;
    struct group_rows rows;
    int32_t partition = 0;
    int64_t offset = 0;
    const char *why = NULL;
    if (!text.p) return true;
    if (!str_split(&place, ':', &topic) || !page_parse_place(place, &partition, &offset))
        return page_fail(job, HTTP_BAD_REQUEST, "source must be TOPIC:PARTITION:OFFSET, not '%.*s'", SLICE_ARG(text));
    if (!page_find_topic(job, topic, &rows)) return false;
    group_measure_logs(job->client, &rows);
    unsigned status = page_fetch_record(job, &rows, partition, offset, source, &why);
    if (status == HTTP_FORBIDDEN) return page_lacks_right(job, "Read the topic", topic);
    return status == HTTP_OK || page_fail(job, status, "the record was not written: %.*s cannot be read: %s", SLICE_ARG(text), why);
}

/* Turns JSON into the bytes of a schema of the part's subject, if one is given. */
static bool encode_posted_part(struct page_job *job, enum part_side side, struct slice *bytes)
{
    const char *name = part_side_name(side);
    const char *subject = page_part_parameter(job, side, "subject");
    const char *version = page_part_parameter(job, side, "version");
    const char *message = page_part_parameter(job, side, "message");
    struct value_error error;
    if (!subject && (version || message))
        return page_fail(job, HTTP_BAD_REQUEST, "%s_version and %s_message need %s_subject", name, name, name);
    if (!subject || !bytes->p) return true;
    struct record_encoder *encoder = record_codec_encoder(page_codec(job), slice_str(subject), version);
    if (!encoder) return page_fail(job, HTTP_BAD_REQUEST, "the record was not written: %s", record_codec_reason(job->codec));
    struct slice encoded = record_encode(encoder, slice_str(message), *bytes, &error);
    if (!encoded.p) return page_fail(job, HTTP_BAD_REQUEST, "the record was not written: its %s does not fit: %s", name, error.message);
    *bytes = arena_copy(job->arena, encoded);
    return true;
}

/* The user has edited the JSON that the subject makes of the source's part. */
static const char *find_source_omission(struct page_job *job, struct record source, enum part_side side)
{
    struct decoder decoders[PART_SIDES] = {0};
    decoders[side] = (struct decoder){
        .kind = DECODER_SCHEMA, .subject = page_part_parameter(job, side, "subject"), .message = page_part_parameter(job, side, "message")};
    if (!decoders[side].subject) return NULL;
    struct record_reader *reader = record_reader_create(record_codec_supplier(page_codec(job)), decoders);
    record_reader_take_stored(reader, "", 0, NULL, source);
    const char *omission = record_reader_part(reader, side, false)->omission;
    if (omission) omission = arena_text(job->arena, slice_str(omission));
    record_reader_destroy(reader);
    return omission;
}

/* ---- headers ---- */

/* A part that is encoded anew has its schema's id in front, and consumers would prefer the source's header to that. */
static bool is_header_outdated(const struct page_job *job, struct record_header header)
{
    return (value_is_id_header(header.key, true) && page_parameter(job, "key_subject").p) ||
           (value_is_id_header(header.key, false) && page_parameter(job, "value_subject").p);
}

static bool find_source_header(struct page_job *job, struct record source, struct slice number, struct record_header *header)
{
    int64_t index = 0;
    if (!str_parse_i64(number, &index) || index < 0 || index >= source.header_count)
        return page_fail(job, HTTP_BAD_REQUEST, "source_header counts the source's %d headers from 0, so it cannot be '%.*s'",
                         source.header_count, SLICE_ARG(number));
    while (record_next_header(&source, header) && index > 0) index--;
    return true;
}

static bool parse_posted_header(struct page_job *job, struct slice text, struct record_header *header)
{
    header->value = text;
    if (str_split(&header->value, ':', &header->key) && !slice_is_null(header->value)) return true;
    return page_fail(job, HTTP_BAD_REQUEST, "header must be NAME:VALUE, not '%.*s'", SLICE_ARG(text));
}

static bool read_posted_headers(struct page_job *job, struct record source, struct plain_record *record)
{
    bool keeps_all = keeps_part(job, "headers");
    struct record_header *headers =
        arena_calloc(job->arena, keeps_all ? (size_t)source.header_count : PAGE_PARAMETERS_MAX, sizeof *headers);
    struct record_header header;
    record->headers = headers;
    while (keeps_all && record_next_header(&source, &header))
        if (!is_header_outdated(job, header)) headers[record->header_count++] = header;
    for (const struct page_parameter *each = job->parameters; each < job->parameters + job->order.parameter_count; each++) {
        bool is_of_source = slice_equal_str(each->name, "source_header");
        if (!is_of_source && !slice_equal_str(each->name, "header")) continue;
        if (!(is_of_source ? find_source_header(job, source, each->value, &header) : parse_posted_header(job, each->value, &header)))
            return false;
        if (!is_of_source || !is_header_outdated(job, header)) headers[record->header_count++] = header;
    }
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
    record->timestamp = keeps_time ? source.record.timestamp : env_wall_ms(client_env(job->client));
    record->key = keeps_part(job, "key") ? source.record.key : page_parameter(job, "key");
    record->value = keeps_part(job, "value") ? source.record.value : job->body;
    if (is_tombstone) record->value = SLICE_NULL;
    for (enum part_side side = PART_KEY; posted->source.count > 0 && side < PART_SIDES; side++)
        posted->omissions[side] = find_source_omission(job, source.record, side);
    return encode_posted_part(job, PART_KEY, &record->key) && encode_posted_part(job, PART_VALUE, &record->value) &&
           read_posted_headers(job, source.record, record);
}

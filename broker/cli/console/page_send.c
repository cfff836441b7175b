/* POST /topics/NAME/records: the body becomes the value of one record, with acks=all. The record is sent once and never again, because a
 * second try could write it twice. A failure says whether it may have been written. */
#include "broker/cli/console/page_internal.h"
#include "broker/cli/schemas/record_codec.h"
#include "common/str.h"
#include "proto/records/record_batch.h"

#define MURMUR_SEED     0x9747b28cu
#define MURMUR_FACTOR   0x5bd1e995u

static uint32_t little_endian_word(const uint8_t *bytes, size_t count)
{
    uint32_t word = 0;
    for (size_t i = 0; i < count; i++) word |= (uint32_t)bytes[i] << (8 * i);
    return word;
}

/* MurmurHash2 with the seed of Kafka's Java client, and without the sign bit. */
static uint32_t java_key_hash(struct slice key)
{
    uint32_t hash = MURMUR_SEED ^ (uint32_t)key.n;
    size_t at = 0;
    for (; at + 4 <= key.n; at += 4) {
        uint32_t word = little_endian_word(key.p + at, 4) * MURMUR_FACTOR;
        hash = (hash * MURMUR_FACTOR) ^ ((word ^ word >> 24) * MURMUR_FACTOR);
    }
    if (at < key.n) hash = (hash ^ little_endian_word(key.p + at, key.n - at)) * MURMUR_FACTOR;
    hash = (hash ^ hash >> 13) * MURMUR_FACTOR;
    return (hash ^ hash >> 15) & INT32_MAX;
}

static size_t any_led_partition(const struct page_job *job, const struct group_rows *rows)
{
    size_t at = env_random64(client_env(job->client)) % rows->count;
    for (size_t tries = 0; tries < rows->count && rows->at[at].leader < 0; tries++) at = (at + 1) % rows->count;
    return at;
}

/* Turns JSON into the bytes of the latest schema of the subject that the parameter names, if it is given. */
static bool encode_posted_part(struct page_job *job, const char *parameter, const char *part, struct slice *bytes)
{
    struct slice subject = page_parameter(job, parameter);
    struct value_error error;
    if (!subject.p || !bytes->p) return true;
    struct record_encoder *encoder = record_codec_encoder(page_codec(job), subject, NULL);
    if (!encoder) return page_fail(job, HTTP_BAD_REQUEST, "the record was not written: %s", record_codec_reason(job->codec));
    struct slice encoded = record_encode(encoder, SLICE_NULL, *bytes, &error);
    if (!encoded.p) return page_fail(job, HTTP_BAD_REQUEST, "the record was not written: its %s does not fit: %s", part, error.message);
    *bytes = arena_copy(job->arena, encoded);
    return true;
}

static bool prepare_posted_record(struct page_job *job, struct slice *key)
{
    int64_t is_tombstone = 0;
    if (!page_number(job, "tombstone", 0, 1, &is_tombstone)) return false;
    if (is_tombstone && job->body.n > 0) return page_fail(job, HTTP_BAD_REQUEST, "a tombstone has no value, so the body must be empty");
    if (is_tombstone) job->body = SLICE_NULL;
    return encode_posted_part(job, "key_subject", "key", key) && encode_posted_part(job, "value_subject", "value", &job->body);
}

static bool choose_send_partition(struct page_job *job, struct group_rows *rows, struct slice key)
{
    group_skip_silent_leaders(job->client, rows);
    int64_t partition = (int64_t)(slice_is_null(key) ? any_led_partition(job, rows) : java_key_hash(key) % rows->count);
    if (!page_number(job, "partition", 0, (int64_t)rows->count - 1, &partition)) return false;
    page_keep_partition(rows, (size_t)partition);
    /* This question can be repeated without harm until a new leader has taken over. */
    if (!group_ask_offsets(job->client, rows, OFFSETS_EARLIEST) && rows->at[0].leader >= 0) return true;
    return page_fail(job, HTTP_UNAVAILABLE,
                     "the record was not written: partition %d has no leader that answers; /cluster says what is wrong",
                     rows->at[0].partition);
}

/* NULL: the job has failed. */
static struct buf *build_posted_batch(struct page_job *job, struct slice key, int64_t timestamp)
{
    struct record_header headers[PAGE_PARAMETERS_MAX];
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    int32_t count = 0;
    for (size_t i = 0; i < job->order.parameter_count; i++) {
        if (!slice_equal_str(job->parameters[i].name, "header")) continue;
        struct record_header *header = &headers[count++];
        header->value = job->parameters[i].value;
        if (str_split(&header->value, ':', &header->key) && !slice_is_null(header->value)) continue;
        page_fail(job, HTTP_BAD_REQUEST, "header must be NAME:VALUE, not '%.*s'", SLICE_ARG(job->parameters[i].value));
        return NULL;
    }
    record_batch_spec_init(&spec);
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, timestamp, key, job->body, headers, count);
    return record_batch_builder_finish(&builder);
}

/* HTTP_TIMED_OUT stands for every error that may come after the append. */
static unsigned status_of_refusal(int16_t error)
{
    switch (error) {
    case KAFKA_MESSAGE_TOO_LARGE:
    case KAFKA_RECORD_LIST_TOO_LARGE: return HTTP_TOO_LARGE;
    case KAFKA_INVALID_RECORD:
    case KAFKA_INVALID_TIMESTAMP:
    case KAFKA_INVALID_TOPIC_EXCEPTION: return HTTP_BAD_REQUEST;
    case KAFKA_TOPIC_AUTHORIZATION_FAILED: return HTTP_FORBIDDEN;
    case KAFKA_NOT_ENOUGH_REPLICAS: return HTTP_UNAVAILABLE;
    default: return HTTP_TIMED_OUT;
    }
}

static void fail_posted_record(struct page_job *job, const struct produce_response_partition_responses *answer)
{
    unsigned status = answer ? status_of_refusal(answer->error_code) : HTTP_TIMED_OUT;
    struct slice why = slice_str(answer ? kafka_error_message(answer->error_code) : client_reason(job->client));
    if (answer && answer->error_message.n) why = answer->error_message;
    if (answer && answer->record_errors_count > 0) why = answer->record_errors[0].batch_index_error_message;
    page_fail(job, status, "%s: %.*s", status == HTTP_TIMED_OUT ? PAGE_MAY_BE_WRITTEN : "the record was not written", SLICE_ARG(why));
}

void page_send_record(struct page_job *job)
{
    struct group_rows rows;
    struct slice key = page_parameter(job, "key");
    if (!page_load_topic(job, &rows) || !prepare_posted_record(job, &key) || !choose_send_partition(job, &rows, key)) return;
    int64_t timestamp = env_wall_ms(client_env(job->client));
    struct buf *batch = build_posted_batch(job, key, timestamp);
    if (!batch) return;
    struct admin_partition partition = {.topic = rows.at->topic, .index = rows.at->partition};
    struct slice bytes = buf_slice(batch);
    struct produce_response_partition_responses *answer;
    (void)admin_produce(job->client, rows.at->leader, partition, &bytes, 1, false, &answer);
    buf_unref(batch);
    if (!answer || answer->error_code) {
        fail_posted_record(job, answer);
        return;
    }
    json_begin_object(&job->json, NULL);
    json_put_text(&job->json, "topic", rows.at[0].topic);
    json_put_number(&job->json, "partition", answer->index);
    json_put_number(&job->json, "offset", answer->base_offset);
    json_put_number(&job->json, "timestamp", answer->log_append_time_ms >= 0 ? answer->log_append_time_ms : timestamp);
    json_end(&job->json);
}

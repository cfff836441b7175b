/* POST /topics/NAME/records: writes one record (posted_record.h) with acks=all. The record is sent once and never again, because a second
 * try could write it twice. A failure says whether it may have been written. */
#include "broker/cli/command/units.h"
#include "broker/cli/console/posted_record.h"
#include "broker/cli/schemas/record_codec.h"
#include "broker/client/key_placement.h"
#include "common/str.h"

static size_t any_led_partition(const struct page_job *job, const struct group_rows *rows)
{
    size_t at = env_random64(client_env(job->client)) % rows->count;
    for (size_t tries = 0; tries < rows->count && rows->at[at].leader < 0; tries++) at = (at + 1) % rows->count;
    return at;
}

static bool choose_send_partition(struct page_job *job, struct group_rows *rows, struct slice key)
{
    struct slice name = page_parameter(job, "partitioner");
    enum partitioner partitioner = PARTITIONER_MURMUR2;
    if (name.p && !partitioner_parse(name, &partitioner))
        return page_fail(job, HTTP_BAD_REQUEST, "partitioner must be " PARTITIONER_CHOICES ", not '%.*s'", SLICE_ARG(name));
    group_skip_silent_leaders(job->client, rows);
    int64_t partition = key.p ? partitioner_choose(partitioner, key, (int32_t)rows->count) : (int64_t)any_led_partition(job, rows);
    if (!page_number(job, "partition", 0, (int64_t)rows->count - 1, &partition)) return false;
    page_keep_partition(rows, (size_t)partition);
    /* This question can be repeated without harm until a new leader has taken over. */
    if (!group_ask_offsets(job->client, rows, OFFSETS_EARLIEST) && rows->at[0].leader >= 0) return true;
    return page_fail(job, HTTP_UNAVAILABLE,
                     "the record was not written: partition %d has no leader that answers; /cluster says what is wrong",
                     rows->at[0].partition);
}

/* ---- warnings: each is a line of its own ---- */

static void warn_of_format(struct page_job *job, struct plain_record record, struct writer *warnings)
{
    record.topic = arena_text(job->arena, page_parameter(job, "name"));
    job->reader = record_reader_create(record_codec_supplier(page_codec(job)), NULL);
    record_reader_take(job->reader, &record);
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++) {
        const struct record_part *part = record_reader_part(job->reader, side, false);
        if (part->mark != MARK_BAD) continue;
        writer_bytes(warnings, arena_printf(job->arena, "\nIts %s is not in the topic's format: %s.", part_side_name(side), part->reason));
    }
}

/* The sample has only the newest records, but the source shows where its own key lives, however old it is. */
static struct key_home find_key_home(struct page_job *job, const struct group_row *row, size_t count, const struct posted_record *posted,
                                     const char **doubt)
{
    struct slice key = posted->record.key;
    const struct scan_pick *source = posted->source.count > 0 ? posted->source.at : NULL;
    const struct group_row *former = source && source->record.key.p && slice_equal(source->record.key, key) ? source->range->row : NULL;
    if (former && slice_equal(former->topic, row->topic) && former->partition != row->partition)
        return (struct key_home){former->partition, true, PARTITIONER_COUNT};
    const struct key_sample *sample = key_sample_take(job->client, row->topic, (int32_t)count, key);
    *doubt = key_sample_doubt(sample);
    return key_sample_find(sample, key, row->partition);
}

static void warn_of_partition(struct page_job *job, const struct group_row *row, size_t count, const struct posted_record *posted,
                              struct writer *warnings)
{
    if (!posted->record.key.p || count == 1 || page_parameter(job, "partition").p) return;
    const char *reason = NULL, *harm = posted->record.value.p ? "be read out of order" : "delete nothing";
    struct key_home home = find_key_home(job, row, count, posted, &reason);
    if (home.partition >= 0) reason = key_home_text(job->arena, home, row->partition);
    if (reason) writer_bytes(warnings, arena_printf(job->arena, "\nIt may %s: %s.", harm, reason));
}

static void warn_of_transaction(struct page_job *job, const struct scan_pick *source, struct writer *warnings)
{
    if (!scan_pick_is_uncommitted(source)) return;
    bool is_aborted = strcmp(source->transaction.state, "aborted") == 0;
    writer_bytes(warnings, arena_printf(job->arena, "\nIts transaction %s, but the copy would count as committed.",
                                        is_aborted ? "was aborted" : "may still be aborted"));
}

/* For a timestamp that is kept. A user who may not see the topic's settings gets no warning. */
static void warn_of_timestamp(struct page_job *job, struct slice topic, int64_t timestamp, struct writer *warnings)
{
    struct describe_configs_response_results *settings = NULL;
    int64_t retention_ms = -1;
    if (admin_topic_configs(job->client, CLIENT_ANY_NODE, topic, &settings)) return;
    bool expires = str_list_has(admin_setting_value(settings, "cleanup.policy"), SLICE_LITERAL("delete")) &&
                   str_parse_i64(admin_setting_value(settings, "retention.ms"), &retention_ms) && retention_ms >= 0;
    if (slice_equal_str(admin_setting_value(settings, "message.timestamp.type"), "LogAppendTime"))
        writer_bytes(warnings, SLICE_LITERAL("\nIts timestamp would be replaced: the topic has message.timestamp.type=LogAppendTime."));
    else if (expires && env_wall_ms(client_env(job->client)) - timestamp > retention_ms && !admin_retains_by_arrival(job->client, topic))
        writer_bytes(warnings,
                     arena_printf(job->arena, "\nIt may be deleted soon: its timestamp is %s, and the topic keeps records for %s.",
                                  units_time_text(job->arena, timestamp), units_duration_text(job->arena, retention_ms)));
}

/* All warnings come at once, because a user who insists sends the record again without the check. */
static bool check_posted_record(struct page_job *job, const struct group_row *row, size_t count, const struct posted_record *posted)
{
    struct writer warnings = {0};
    int64_t checks = 0;
    if (!page_number(job, "check", 0, 1, &checks)) return false;
    if (!checks) return true;
    warn_of_format(job, posted->record, &warnings);
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++)
        if (posted->omissions[side])
            writer_bytes(&warnings, arena_printf(job->arena, "\nIts %s would lose %s.", part_side_name(side), posted->omissions[side]));
    warn_of_partition(job, row, count, posted, &warnings);
    if (posted->source.count > 0) warn_of_transaction(job, posted->source.at, &warnings);
    if (posted->keeps_time) warn_of_timestamp(job, row->topic, posted->record.timestamp, &warnings);
    if (writer_size(&warnings) > 0) page_fail(job, HTTP_CONFLICT, "the record was not written.%.*s", SLICE_ARG(writer_slice(&warnings)));
    writer_deinit(&warnings);
    return job->status == HTTP_OK;
}

/* ---- sending ---- */

static struct buf *build_posted_batch(const struct posted_record *posted)
{
    const struct plain_record *record = &posted->record;
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    record_batch_spec_init(&spec);
    spec.compression = posted->compression;
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, record->timestamp, record->key, record->value, record->headers, (int32_t)record->header_count);
    return record_batch_builder_finish(&builder);
}

/* HTTP_TIMED_OUT stands for every error that may come after the append. */
static unsigned status_of_refusal(enum kafka_error error)
{
    switch ((int)error) {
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

static void send_posted_record(struct page_job *job, const struct group_row *row, const struct posted_record *posted)
{
    struct buf *batch = build_posted_batch(posted);
    struct admin_partition partition = {.topic = row->topic, .index = row->partition};
    struct slice bytes = buf_slice(batch);
    struct produce_response_partition_responses *answer;
    (void)admin_produce(job->client, row->leader, partition, &bytes, 1, false, &answer);
    buf_unref(batch);
    if (!answer || answer->error_code) {
        fail_posted_record(job, answer);
        return;
    }
    json_begin_object(&job->json, NULL);
    json_put_text(&job->json, "topic", row->topic);
    json_put_number(&job->json, "partition", answer->index);
    json_put_number(&job->json, "offset", answer->base_offset);
    json_put_number(&job->json, "timestamp", answer->log_append_time_ms >= 0 ? answer->log_append_time_ms : posted->record.timestamp);
    json_end(&job->json);
}

void page_send_record(struct page_job *job)
{
    struct group_rows rows;
    struct posted_record posted;
    if (!page_load_topic(job, &rows)) return;
    size_t count = rows.count;
    if (posted_record_read(job, &posted) && choose_send_partition(job, &rows, posted.record.key) &&
        check_posted_record(job, rows.at, count, &posted))
        send_posted_record(job, rows.at, &posted);
    record_picks_deinit(&posted.source);
}

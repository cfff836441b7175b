#include "broker/cli/backup/restore_schemas.h"

#include "broker/cli/backup/backup_internal.h"
#include "broker/registry/core/document.h"
#include "broker/registry/core/records.h"
#include "broker/registry/core/subject_name.h"
#include "common/mutant.h"
#include "common/os/terminal.h"
#include "common/reader.h"
#include "common/str.h"

#define FETCH_BYTES      (1 << 20)
#define SCHEMA_DEPTH_MAX 100 /* of references; imported ones may form a circle */
#define ADVICE           "To restore the records all the same, add --no-schemas"

struct merge {
    struct catalog saved, present;
    struct topic_route route;
    struct map needed; /* of struct subject_version in `saved`, by address; a schema comes after those that it refers to */
    struct buf *batch; /* that is being written */
};

static enum attempt step_find_schemas_topic(struct job *job, void *context)
{
    struct topic_route *route = context;
    struct metadata_response *answer;
    enum kafka_error error = admin_agreed_metadata(job->client, SLICE_NULL, &answer);
    if (error) return job_outcome(job, error);
    for (int32_t t = 0; t < answer->topics_count; t++)
        if (slice_equal_str(answer->topics[t].name, SCHEMAS_TOPIC))
            *route = topic_route_make(&job->arena, SCHEMAS_TOPIC, answer->topics[t].topic_id, 1);
    return ATTEMPT_DONE;
}

bool restore_schemas_find_topic(struct job *job, bool *is_there)
{
    struct topic_route route = {0};
    bool ok = job_run(job, step_find_schemas_topic, &route);
    *is_there = route.count > 0;
    return ok;
}

/* ---- the two registries ---- */

static bool apply_schema_batch(struct job *job, void *catalog, const struct record_batch *batch)
{
    enum err err = catalog_apply(catalog, batch);
    return !err || job_fail(job, "the batch at offset %lld of " SCHEMAS_TOPIC ": %s", (long long)batch->base_offset, err_text(err));
}

static enum attempt step_read_present_schemas(struct job *job, void *context)
{
    struct merge *merge = context;
    int64_t start = 0, end = 0;
    enum attempt attempt = job_ask_offset(job, &merge->route, 0, OFFSETS_EARLIEST, &start);
    if (attempt == ATTEMPT_DONE) attempt = job_ask_offset(job, &merge->route, 0, OFFSETS_LATEST, &end);
    if (merge->present.next_offset < start) merge->present.next_offset = start;
    while (attempt == ATTEMPT_DONE && merge->present.next_offset < end) {
        struct admin_fetch fetch = {.partition = {.topic_id = merge->route.id},
                                    .leader_epoch = merge->route.leaders->epoch,
                                    .last_fetched_epoch = -1,
                                    .offset = merge->present.next_offset,
                                    .bytes = FETCH_BYTES};
        struct fetch_response_partitions *got;
        struct record_batch batch;
        enum kafka_error error = admin_fetch(job->client, merge->route.leaders->id, fetch, &got);
        if (error) return job_outcome(job, error);
        for (struct slice rest = got->records; record_batch_parse(rest, &batch) == ERR_OK;
             rest = slice_make(rest.p + batch.bytes.n, rest.n - batch.bytes.n))
            if (!apply_schema_batch(job, &merge->present, &batch)) return ATTEMPT_FAILED;
        if (merge->present.next_offset == fetch.offset)
            attempt = JOB_AGAIN(job, "the leader has no record at offset %lld", (long long)fetch.offset);
    }
    return attempt;
}

/* ---- which schemas the records need ---- */

static void need_schema(struct job *job, struct merge *merge, struct subject_version *version, int depth)
{
    const json_t *references = doc_get(version->body, "references");
    if (map_get(&merge->needed, MAP_KEY(&version))) return;
    for (size_t i = 0; depth < SCHEMA_DEPTH_MAX && i < doc_size(references); i++) {
        const char *name = doc_text(doc_at(references, i), "subject");
        int32_t number = 0;
        if (!name || !doc_number(doc_at(references, i), "version", &number)) continue;
        const struct subject *subject = catalog_subject(&merge->saved, subject_qualify(name, version->subject->name, &job->arena));
        struct subject_version *target = subject ? subject_find_version(subject, number) : NULL;
        if (target) need_schema(job, merge, target, depth + 1);
    }
    struct subject_version **key = arena_alloc(&job->arena, sizeof *key);
    *key = version;
    if (!map_get(&merge->needed, MAP_KEY(key))) map_put(&merge->needed, MAP_KEY(key), version);
}

/* Confluent's format: a zero byte, and the id. */
static void need_schema_of(struct job *job, struct merge *merge, struct slice bytes)
{
    struct reader r = reader_make(bytes);
    if (bytes.n < 1 + sizeof(int32_t) || reader_u8(&r) != 0) return;
    const struct version_link *link = catalog_with_id(&merge->saved, "", reader_i32(&r));
    if (link) need_schema(job, merge, link->version, 0);
}

static bool need_schemas_of_batch(struct job *job, void *merge, const struct record_batch *batch)
{
    struct record_iterator records;
    struct record record;
    enum err err = record_iterator_init(&records, batch, ARCHIVE_BATCH_BYTES_MAX);
    while (!err && record_iterator_next(&records, &record)) {
        need_schema_of(job, merge, record.key);
        need_schema_of(job, merge, record.value);
    }
    record_iterator_deinit(&records);
    return !err ||
           job_fail(job, "the batch at offset %lld cannot be searched for schema ids: %s", (long long)batch->base_offset, err_text(err));
}

static bool is_subject_of_backup(const Skiff__Backup *backup, const char *subject)
{
    const char *name = subject_without_context(subject), *dash = strrchr(name, '-');
    return dash && (strcmp(dash, "-key") == 0 || strcmp(dash, "-value") == 0) &&
           manifest_find(backup, slice_make(name, (size_t)(dash - name)));
}

static bool find_needed_schemas(struct job *job, struct merge *merge, const Skiff__Backup *backup)
{
    MAP_FOR_EACH (&merge->saved.subjects, const struct subject, subject)
        for (size_t i = 0; i < subject->count && (job->wants_all_schemas || is_subject_of_backup(backup, subject->name)); i++)
            need_schema(job, merge, subject->versions[i], 0);
    for (size_t t = 0; t < backup->n_topics && map_count(&merge->needed) < merge->saved.version_count; t++)
        for (size_t p = 0; t != manifest_find_schemas(backup) && p < backup->topics[t]->n_partitions; p++)
            if (!source_read(job, backup->topics[t], (int32_t)p, need_schemas_of_batch, merge)) return false;
    return true;
}

/* ---- comparing and adding ---- */

static bool is_version_free(const struct merge *merge, const struct subject_version *version)
{
    const struct subject *subject = catalog_subject(&merge->present, version->subject->name);
    return !subject || !subject_find_version(subject, version->number);
}

static bool check_schema_ids(struct job *job, const struct merge *merge)
{
    MAP_FOR_EACH (&merge->needed, const struct subject_version, version) {
        const struct version_link *taken = catalog_with_id(&merge->present, version->subject->name, version->id);
        if (taken && !doc_equal(taken->version->body, version->body) && !MUTANT("restore_ignores_schema_ids"))
            return job_fail(
                job,
                "schema id %d belongs to %s in the backup, but to another schema, of %s, in this cluster. So the records would be "
                "decoded wrongly: restore them into another cluster",
                version->id, version->subject->name, taken->version->subject->name);
        if (!taken && !is_version_free(merge, version))
            return job_fail(job, "version %d of %s has the id %d in the backup, but another id in this cluster", version->number,
                            version->subject->name, version->id);
    }
    return true;
}

/* The records have the same keys each time, so a repeated attempt changes nothing. */
static enum attempt step_write_schema(struct job *job, void *context)
{
    struct merge *merge = context;
    struct slice batch = buf_slice(merge->batch);
    struct produce_response_partition_responses *got;
    if (!job_find_leader(job, &merge->route, 0)) return ATTEMPT_AGAIN;
    return job_outcome(job, admin_produce(job->client, merge->route.leaders->id, (struct admin_partition){.topic_id = merge->route.id},
                                          &batch, 1, false, &got));
}

static bool write_schema_change(struct job *job, struct merge *merge, struct catalog_change *change)
{
    merge->batch = change_finish(change);
    bool ok = !merge->batch || job_run(job, step_write_schema, merge);
    if (merge->batch) buf_unref(merge->batch);
    return ok;
}

static bool add_lacking_schemas(struct job *job, struct merge *merge)
{
    struct catalog_change change;
    size_t count = 0;
    MAP_FOR_EACH (&merge->needed, const struct subject_version, version) {
        if (!is_version_free(merge, version)) continue;
        change_init(&change, &merge->present, env_wall_ms(client_env(job->client)));
        change_put_version(&change, version->subject->name, version->number, version->id, version->body, version->is_deleted);
        if (!write_schema_change(job, merge, &change)) return false;
        count++;
    }
    if (count > 0) terminal_printf(stderr, "note: %zu schema(s) are added to the registry, under their old ids\n", count);
    return true;
}

static bool add_lacking_settings(struct job *job, struct merge *merge)
{
    struct catalog_change change;
    bool ok = true;
    MAP_FOR_EACH (&merge->saved.settings[SETTING_CONFIG], const struct subject_setting, setting) {
        if (!ok || catalog_setting(&merge->present, SETTING_CONFIG, setting->name)) continue;
        change_init(&change, &merge->present, env_wall_ms(client_env(job->client)));
        change_put_setting(&change, SETTING_CONFIG, setting->name, setting->value);
        ok = write_schema_change(job, merge, &change);
    }
    return ok;
}

/* Other records may name the ids that are not restored now, also those of schemas that were deleted for good. */
static bool keep_highest_ids(struct job *job, struct merge *merge)
{
    struct catalog_change change;
    change_init(&change, &merge->saved, env_wall_ms(client_env(job->client)));
    MAP_FOR_EACH (&merge->saved.contexts, const struct subject_context, context) {
        const struct subject_context *present = catalog_context(&merge->present, context->name);
        if (!present || present->highest_id < context->highest_id) change_keep_highest_id(&change, context->name);
    }
    return write_schema_change(job, merge, &change);
}

/* The registry may give an id out while this runs. The earlier record then counts, so the ids are checked again at the end. */
static bool merge_schemas(struct job *job, struct merge *merge, const Skiff__Backup *backup)
{
    if (!source_read(job, backup->topics[manifest_find_schemas(backup)], 0, apply_schema_batch, &merge->saved)) return false;
    if (!find_needed_schemas(job, merge, backup)) return false;
    if (!job_run(job, step_find_schemas_topic, &merge->route)) return false;
    if (merge->route.count == 0) return job_fail(job, SCHEMAS_TOPIC " was deleted meanwhile");
    return job_run(job, step_read_present_schemas, merge) && check_schema_ids(job, merge) && keep_highest_ids(job, merge) &&
           add_lacking_schemas(job, merge) && (!job->wants_all_schemas || add_lacking_settings(job, merge)) &&
           job_run(job, step_read_present_schemas, merge) && check_schema_ids(job, merge);
}

bool restore_schemas_merge(struct job *job, const Skiff__Backup *backup)
{
    struct merge merge = {0};
    uint64_t seed = env_random64(client_env(job->client));
    if (!jansson()) return job_fail(job, "the schemas cannot be compared: " JANSSON_MISSING ". " ADVICE);
    catalog_init(&merge.saved, seed);
    catalog_init(&merge.present, seed);
    map_init(&merge.needed, seed);
    bool ok = merge_schemas(job, &merge, backup) || job_fail(job, "the schemas: %s. " ADVICE, job->reason);
    map_deinit(&merge.needed);
    catalog_deinit(&merge.present);
    catalog_deinit(&merge.saved);
    return ok;
}

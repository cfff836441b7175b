/* Each cluster deletes whole segments, and theirs end at other offsets. So with the same retention a copy often begins later than its
 * source. This finds out whether the source is free to delete the records in between. */
#include "broker/cli/link/link_run_internal.h"
#include "broker/link/core/settings.h"
#include "common/checked.h"
#include "common/str.h"

static void load_log_dirs(struct link_run *run)
{
    size_t count = 0;
    run->log_dirs = arena_calloc(run->arena, (size_t)run->own.view.metadata->brokers_count + 1, sizeof(void *));
    run->log_dirs_doubt = NULL;
    CODEC_EACH (broker, run->own.view.metadata, brokers) {
        struct describe_log_dirs_response *response;
        if (admin_describe_log_dirs(run->client, link_cluster_node(&run->own, broker->node_id), true, &response))
            run->log_dirs_doubt =
                ARENA_TEXT(run->arena, "the sizes of the logs on broker %d are unknown: %s", broker->node_id, client_reason(run->client));
        else
            run->log_dirs[count++] = response;
    }
}

static void mark_full_logs(const struct describe_log_dirs_response_results *dir, const struct linked_view *topic, int64_t bytes,
                           bool *flags)
{
    CODEC_EACH (listed, dir, topics) {
        if (!slice_equal_str(listed->name, topic->name)) continue;
        CODEC_EACH (log, listed, partitions)
            if (log->partition_index >= 0 && log->partition_index < topic->count && log->partition_size >= bytes)
                flags[log->partition_index] = true;
    }
}

static const char *intended_setting(const struct link_run *run, const struct linked_view *topic, const char *name)
{
    const char *given = link_setting_find(run->view.link->settings, run->view.link->n_settings, name);
    return given ? given : link_source_setting(topic->linked, name);
}

struct link_retention link_intended_retention(const struct link_run *run, const struct linked_view *topic)
{
    return (struct link_retention){intended_setting(run, topic, "cleanup.policy"), intended_setting(run, topic, "retention.ms"),
                                   intended_setting(run, topic, "retention.bytes")};
}

struct link_expiry link_find_expired(struct link_run *run, const struct linked_view *topic, struct link_retention retention)
{
    bool *flags = arena_calloc(run->arena, (size_t)topic->count, sizeof *flags);
    struct link_expiry expiry = {.is_expired = flags};
    struct topic_offsets kept = {.name = topic->name};
    int64_t now_ms = env_wall_ms(client_env(run->client)), ms = -1, bytes = -1;
    if (!retention.policy || !strstr(retention.policy, "delete")) return expiry;
    bool has_age = str_parse_i64(slice_str(retention.ms), &ms) && ms >= 0 && ms <= now_ms;
    if (has_age && !link_cluster_offsets(&run->source, &kept, 1, now_ms - ms))
        expiry.doubt = ARENA_TEXT(run->arena, "%s", client_reason(run->client));
    else
        for (int32_t i = 0; i < min_i32(kept.count, topic->count); i++)
            flags[i] = topic->rows[i] && (kept.of[i] < 0 || kept.of[i] >= topic->rows[i]->log_start);
    if (!str_parse_i64(slice_str(retention.bytes), &bytes) || bytes < 0) return expiry;
    if (!run->log_dirs) load_log_dirs(run);
    for (struct describe_log_dirs_response **response = run->log_dirs; *response; response++)
        CODEC_EACH (dir, *response, results) mark_full_logs(dir, topic, bytes, flags);
    if (!expiry.doubt) expiry.doubt = run->log_dirs_doubt;
    return expiry;
}

#include "broker/cli/nouns/view.h"

#include "broker/cli/command/progress.h"
#include "common/checked.h"

bool noun_view_load(struct tool *tool, struct cluster_view *view)
{
    if (!tool_connect(tool)) return false;
    client_set_timeout(tool->client, min_i64(tool->bootstrap.timeout_ms, NOUN_VIEW_TIMEOUT_MS));
    struct progress *progress = progress_begin("asking the brokers");
    bool is_loaded = view_load_without_quorum(view, tool->client);
    progress_end(progress);
    return is_loaded || TOOL_FAIL(tool, "%s", client_reason(tool->client));
}

bool noun_view_find_topic(struct tool *tool, const struct cluster_view *view, const char *name, struct topic_span *topic)
{
    struct names all = {.arena = tool->arena};
    for (size_t i = 0; i < view->partition_count; i++) {
        if (!slice_equal_str(view->partitions[i].topic, name)) continue;
        *topic = view_topic_at(view, i);
        return true;
    }
    for (size_t i = 0; i < view->partition_count; i++)
        if (view->partitions[i].index == 0) NAMES_ADD(&all, "%.*s", SLICE_ARG(view->partitions[i].topic));
    const char *nearest = names_nearest(&all, name);
    return TOOL_FAIL_AS(tool, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "there is no topic %s, or you may not see it%s", name,
                        nearest ? TEXT_OF(tool->arena, " (did you mean %s?)", nearest) : "");
}

#include "controller/metadata/topic_rules.h"

#include "common/config/topic_config.h"
#include "common/limits.h"
#include "controller/metadata/notes.h"
#include "controller/metadata/safe_defaults.h"

#define REFUSE_NAME(arena, ...) ((struct refusal){KAFKA_INVALID_TOPIC_EXCEPTION, arena_explain(arena, __VA_ARGS__)})

struct refusal topic_check_name(struct arena *arena, struct slice name)
{
    const char *text = (const char *)name.p;
    int size = (int)name.n;
    if (size == 0) return REFUSE_NAME(arena, "Topic name is invalid: the empty string is not allowed");
    if ((size == 1 && text[0] == '.') || (size == 2 && text[0] == '.' && text[1] == '.'))
        return REFUSE_NAME(arena, "Topic name is invalid: '%.*s' is not allowed", size, text);
    if (name.n > TOPIC_NAME_MAX)
        return REFUSE_NAME(arena, "Topic name is invalid: the length of '%.*s' is longer than the max allowed length %d", TOPIC_NAME_MAX,
                           text, TOPIC_NAME_MAX);
    for (int i = 0; i < size; i++) {
        char c = text[i];
        bool is_fine = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
        if (!is_fine)
            return REFUSE_NAME(
                arena, "Topic name is invalid: '%.*s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
                size, text);
    }
    if (slice_equal_str(name, "__cluster_metadata"))
        return REFUSE_NAME(arena, "Creation of internal topic __cluster_metadata is prohibited.");
    return NOT_REFUSED;
}

/* Looked up at each election, as in Kafka. A change of the file counts when the controller starts again. */
bool topic_allows_unclean(const struct image *image, const struct image_topic *topic, const struct config *file)
{
    const char *text = image_topic_config(image, topic, "unclean.leader.election.enable", "unclean.leader.election.enable");
    if (text) return text[0] == 't' || text[0] == 'T';
    return file && config_flag(file, CONFIG_UNCLEAN_LEADER_ELECTION_ENABLE);
}

enum flush_rule topic_flush_rule(struct slice policy)
{
    if (slice_equal_str(policy, "os")) return FLUSH_OS;
    return slice_equal_str(policy, "fsync") ? FLUSH_FSYNC : FLUSH_BY_NODE;
}

bool topic_is_protected(const struct image *image, const struct config *file, struct slice name)
{
    bool is_of_registry = slice_equal_str(name, SCHEMAS_TOPIC) && note_of_broker(image, NO_BROKER, NOTE_HAS_REGISTRY);
    return (is_of_registry || topic_is_of_coordinators(name)) && !setting_number_in_force(image, file, CONFIG_DELETE_INTERNAL_TOPIC_ENABLE);
}

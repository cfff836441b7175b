#include "broker/cli/admin/topic_lookup.h"

#include <ctype.h>
#include <regex.h>
#include <stdlib.h>

#define WORD_CHARACTERS  "A-Za-z0-9_"

ORDER_BY(compare_metadata_topics, metadata_response_topics, name)
ORDER_BY(compare_metadata_partitions, metadata_response_partitions, partition_index)
ORDER_BY(compare_metadata_brokers, metadata_response_brokers, node_id)

struct metadata_response *topic_lookup_all(struct tool *tool)
{
    struct metadata_response *all;
    if (!TOOL_ASK(tool, admin_metadata(tool->client, CLIENT_ANY_NODE, NULL, ADMIN_ALL, &all))) return NULL;
    if (all->brokers_count) qsort(all->brokers, (size_t)all->brokers_count, sizeof *all->brokers, compare_metadata_brokers);
    if (all->topics_count) qsort(all->topics, (size_t)all->topics_count, sizeof *all->topics, compare_metadata_topics);
    for (int32_t t = 0; t < all->topics_count; t++) {
        struct metadata_response_topics *topic = &all->topics[t];
        if (topic->partitions_count)
            qsort(topic->partitions, (size_t)topic->partitions_count, sizeof *topic->partitions, compare_metadata_partitions);
    }
    return all;
}

const struct metadata_response_topics *topic_lookup(const struct metadata_response *metadata, struct slice name)
{
    struct metadata_response_topics key = {.name = name};
    if (metadata->topics_count == 0) return NULL;
    return bsearch(&key, metadata->topics, (size_t)metadata->topics_count, sizeof key, compare_metadata_topics);
}

const struct metadata_response_partitions *topic_lookup_partition(const struct metadata_response *metadata, struct slice name,
                                                                  int32_t index)
{
    const struct metadata_response_topics *topic = topic_lookup(metadata, name);
    return topic && index >= 0 && index < topic->partitions_count ? &topic->partitions[index] : NULL;
}

void topic_lookup_suggest(struct tool *tool, const struct metadata_response *metadata, const char *name)
{
    struct names all = {.arena = tool->arena};
    for (int32_t t = 0; t < metadata->topics_count; t++) NAMES_ADD(&all, "%.*s", SLICE_ARG(metadata->topics[t].name));
    const char *nearest = names_nearest(&all, name);
    if (nearest && strcmp(nearest, name) != 0) cli_note(&tool->command, "did you mean %s?", nearest);
}

const struct metadata_response_topics *topic_lookup_named(struct tool *tool, const struct metadata_response *metadata, const char *name)
{
    const struct metadata_response_topics *topic = topic_lookup(metadata, slice_str(name));
    if (topic) return topic;
    cli_set_error(KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    tool_report_failure(tool, "there is no topic %s, or you may not see it", name);
    topic_lookup_suggest(tool, metadata, name);
    return NULL;
}

bool topic_lookup_chosen_partitions(struct tool *tool, const struct metadata_response_topics *topic, struct ids *chosen)
{
    const char *text = tool_value(tool, "--partition");
    if (!text) {
        *chosen = (struct ids){arena_calloc(tool->arena, (size_t)topic->partitions_count, sizeof(int32_t)), topic->partitions_count};
        for (int32_t p = 0; p < chosen->count; p++) chosen->at[p] = p;
        return true;
    }
    if (!ids_parse(tool->arena, text, ',', chosen) || chosen->count == 0 || ids_repeat(*chosen))
        return TOOL_MISUSED(tool, "--partition takes different numbers such as 0,1,2, not '%s'", text);
    ids_sort(*chosen);
    return chosen->at[chosen->count - 1] < topic->partitions_count ||
           TOOL_FAIL_AS(tool, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "%.*s has no partition %d: its last is %d", SLICE_ARG(topic->name),
                        chosen->at[chosen->count - 1], topic->partitions_count - 1);
}

const struct describe_log_dirs_response *topic_lookup_log_dirs(struct tool *tool, int32_t broker)
{
    struct describe_log_dirs_response *answer;
    return TOOL_ASK(tool, admin_describe_log_dirs(tool->client, broker, true, &answer)) ? answer : NULL;
}

const struct list_partition_reassignments_response *topic_lookup_moves(struct tool *tool, bool may_be_denied)
{
    if (!tool_connect(tool)) return NULL;
    struct list_partition_reassignments_response *moves;
    enum kafka_error error = admin_list_reassignments(tool->client, CLIENT_ANY_NODE, &moves);
    return (may_be_denied && error == KAFKA_CLUSTER_AUTHORIZATION_FAILED) || tool_accept(tool, error) ? moves : NULL;
}

const struct list_partition_reassignments_response_partitions *topic_lookup_move(const struct list_partition_reassignments_response *moves,
                                                                                 struct slice name, int32_t index)
{
    for (int32_t t = 0; t < moves->topics_count; t++) {
        if (!slice_equal(moves->topics[t].name, name)) continue;
        for (int32_t p = 0; p < moves->topics[t].partitions_count; p++)
            if (moves->topics[t].partitions[p].partition_index == index) return &moves->topics[t].partitions[p];
    }
    return NULL;
}

/* ---- patterns ---- */

/* POSIX for the character behind a backslash; NULL if there is none. */
static const char *translate_pattern_escape(struct arena *arena, char escaped, bool is_in_class)
{
    if (escaped == 'd') return is_in_class ? "0-9" : "[0-9]";
    if (escaped == 'w') return is_in_class ? WORD_CHARACTERS : "[" WORD_CHARACTERS "]";
    if (!ispunct((unsigned char)escaped)) return NULL;
    /* A POSIX class has no escapes, and musl's has no [.-.]. No topic has a comma, a backslash, a bracket or a caret in its name. */
    if (escaped == '-') return is_in_class ? ",--" : "-";
    return TEXT_OF(arena, is_in_class ? "%c" : "[%c]", strchr("[]^", escaped) ? '\\' : escaped);
}

/* What POSIX would read differently is refused: a pattern may choose the topics to delete.
 * Returns NULL, and then regfree() is due, or what is wrong with it. */
static const char *compile_java_pattern(struct arena *arena, const char *text, regex_t *pattern)
{
    struct names parts = {.arena = arena};
    bool is_in_class = false;
    char reason[128];
    for (const char *at = text; *at; at++) {
        const char *part = TEXT_OF(arena, "%c", *at);
        if (*at == '\\') {
            part = translate_pattern_escape(arena, *++at, is_in_class);
            if (!part) return "a backslash is understood only before d, w and punctuation";
        } else if (is_in_class) {
            if (*at == '[' || *at == '&') return "classes within classes are not supported";
            is_in_class = *at != ']';
        } else if (*at == '(' && at[1] == '?') {
            if (at[2] != ':') return "flags and look-around are not supported";
            at += strlen("?:");
        } else if (strchr("*+?}", *at)) {
            if (at[1] == '+') return "possessive quantifiers are not supported";
            at += at[1] == '?'; /* a lazy quantifier matches the same whole names */
        } else {
            is_in_class = *at == '[';
        }
        names_add(&parts, part);
    }
    int error = regcomp(pattern, names_join(&parts, ""), REG_EXTENDED);
    if (!error) return NULL;
    (void)regerror(error, pattern, reason, sizeof reason);
    return TEXT_OF(arena, "%s", reason);
}

static char *as_plain_pattern(struct arena *arena, const char *text)
{
    char *plain = arena_alloc(arena, strlen(text) + 1), *end = plain;
    for (const char *at = text; *at; at++)
        if (!strchr(" \"'", *at)) *end++ = (char)(*at == ',' ? '|' : *at);
    return plain;
}

struct names topic_lookup_alternatives(struct arena *arena, const char *text)
{
    struct names items = {.arena = arena};
    char *item = as_plain_pattern(arena, text);
    int depth = 0;
    for (char *at = item; *at; at += *at == '\\' && at[1] ? 2 : 1) {
        depth += (strchr("([{", *at) != NULL) - (strchr(")]}", *at) != NULL);
        if (*at != '|' || depth != 0) continue;
        *at = '\0';
        names_add(&items, item);
        item = at + 1;
    }
    names_add(&items, item);
    return items;
}

bool topic_lookup_match(struct tool *tool, const struct metadata_response *metadata, const char *text, bool **chosen)
{
    regex_t pattern;
    regmatch_t match;
    const char *plain = as_plain_pattern(tool->arena, text ? text : ".*");
    const char *problem = compile_java_pattern(tool->arena, plain, &pattern);
    if (problem) {
        tool_report_failure(tool, "%s is an invalid regex.", plain);
        cli_note(&tool->command, "%s; '.*' stands for any text", problem);
        return false;
    }
    *chosen = arena_calloc(tool->arena, (size_t)metadata->topics_count, sizeof **chosen);
    for (int32_t t = 0; t < metadata->topics_count; t++) {
        const char *name = TEXT_OF_SLICE(tool->arena, metadata->topics[t].name);
        (*chosen)[t] = regexec(&pattern, name, 1, &match, 0) == 0 && match.rm_so == 0 && name[match.rm_eo] == '\0';
    }
    regfree(&pattern);
    return true;
}

#include "broker/cli/records/topic_list.h"

#include "broker/cli/reader/decoders.h"
#include "broker/cli/records/receiver.h"
#include "common/array.h"
#include "gen/kmsg.h"

#define TOPIC_IDS_TIMEOUT_MS 1000 /* no record is printed meanwhile */

/* Returns whether the topic has had another id. A missing topic has none, nor has any topic of Kafka before 2.8. */
static bool update_seen_topic(struct topic_list *list, struct console *console, const char *name, int32_t partition_count, struct uuid id)
{
    struct seen_topic *seen = map_get(&list->seen, slice_str(name));
    if (!seen) {
        seen = arena_alloc(&console->arena, sizeof *seen);
        seen->topic.name = CONSOLE_TEXT(console, "%s", name);
        map_put(&list->seen, slice_str(seen->topic.name), seen);
    }
    seen->topic.partition_count = partition_count;
    if (uuid_is_zero(id)) return false;
    bool has_changed = !uuid_is_zero(seen->id) && !uuid_equal(seen->id, id);
    seen->id = id;
    return has_changed;
}

static void add_listed_topic(struct topic_list *list, struct console *console, const char *name, int32_t partition_count, struct uuid id)
{
    (void)update_seen_topic(list, console, name, partition_count, id);
    ARRAY_GROW_IN(&console->arena, list->at, list->count, list->capacity, 4);
    list->at[list->count++] = (struct listed_topic){name, partition_count};
}

/* As in Kafka's consumers, a pattern leaves the internal topics out. */
bool topic_list_matches(const struct topic_list *list, const char *topic)
{
    return list->is_compiled && !decoder_is_internal_topic(topic) && regexec(&list->expression, topic, 0, NULL, 0) == 0;
}

static bool list_matching_topics(struct topic_list *list, struct topic_access *access, struct console *console)
{
    struct metadata_response *all;
    list->is_compiled = receiver_compile_pattern(console, list->pattern, &list->expression);
    if (!list->is_compiled) return false;
    (void)admin_metadata(access->client, CLIENT_ANY_NODE, NULL, ADMIN_ALL, &all);
    if (!all) return !cli_failed(console->command, "%s", client_reason(access->client));
    for (int32_t i = 0; i < all->topics_count; i++) {
        const char *name = arena_text(&console->arena, all->topics[i].name);
        if (topic_list_matches(list, name) && all->topics[i].partitions_count > access->partition)
            add_listed_topic(list, console, name, all->topics[i].partitions_count, all->topics[i].topic_id);
    }
    return list->count ||
           !cli_failed(console->command, "no topic matches %s; a pattern must match a whole name, as 'orders.*' does", list->pattern);
}

/* Of the characters in a topic's name, only the dot means something in a pattern. */
static const char *pattern_of_name(struct console *console, const char *name)
{
    struct names parts = {.arena = &console->arena};
    for (const char *at = name; *at; at++) NAMES_ADD(&parts, *at == '.' ? "[%c]" : "%c", *at);
    return names_join(&parts, "");
}

bool topic_list_open(struct topic_list *list, struct topic_access *access, struct console *console)
{
    struct names words = {.arena = &console->arena}, patterns = {.arena = &console->arena};
    for (size_t i = 0; i < console->command->word_count; i++) names_add(&words, console->command->words[i]);
    names_sort(&words);
    map_init(&list->seen, 0);
    list->is_regex = cli_has(console->command, "--regex");
    for (size_t i = 0; i < words.count; i++) names_add(&patterns, list->is_regex ? words.at[i] : pattern_of_name(console, words.at[i]));
    if (list->is_regex || words.count > 1) list->pattern = names_join(&patterns, "|");
    if (!topic_access_connect(access, console)) return false;
    if (list->is_regex) return list_matching_topics(list, access, console);
    for (size_t i = 0; i < words.count; i++) {
        if (!topic_access_choose(access, console, words.at[i])) return false;
        add_listed_topic(list, console, words.at[i], access->partition_count, access->topic_id);
    }
    return true;
}

/* The client knows only the brokers that served when it connected. librdkafka keeps its own list up to date. */
static bool connect_to_present_brokers(struct client *client, const struct rdkafka *rd, rd_kafka_t *consumer)
{
    const rd_kafka_metadata_t *metadata = NULL;
    bool is_connected = false;
    if (!consumer || rd->metadata(consumer, 0, NULL, &metadata, TOPIC_IDS_TIMEOUT_MS)) return false;
    for (int i = 0; !is_connected && i < metadata->broker_cnt; i++) {
        const char *address = client_address_text(client_arena(client), slice_str(metadata->brokers[i].host), metadata->brokers[i].port);
        is_connected = client_connect(client, address, CLIENT_BROKERS);
    }
    rd->metadata_destroy(metadata);
    return is_connected;
}

struct names topic_list_find_recreated(struct topic_list *list, const struct topic_access *access, struct console *console,
                                       rd_kafka_t *consumer)
{
    struct names recreated = {.arena = &console->arena};
    struct arena *arena = client_arena(access->client);
    struct arena_mark mark = arena_mark(arena);
    struct slice *names = arena_calloc(arena, list->count, sizeof *names);
    struct metadata_response *response;
    int64_t timeout_ms = client_timeout_ms(access->client);
    for (size_t i = 0; i < list->count; i++) names[i] = slice_str(list->at[i].name);
    client_set_timeout(access->client, TOPIC_IDS_TIMEOUT_MS);
    int32_t count = list->is_regex ? ADMIN_ALL : (int32_t)list->count;
    (void)admin_metadata(access->client, CLIENT_ANY_NODE, names, count, &response);
    if (!response && connect_to_present_brokers(access->client, &console->rd, consumer))
        (void)admin_metadata(access->client, CLIENT_ANY_NODE, names, count, &response);
    client_set_timeout(access->client, timeout_ms);
    for (int32_t i = 0; response && i < response->topics_count; i++) {
        const struct metadata_response_topics *told = &response->topics[i];
        const char *name = arena_text(arena, told->name);
        if (list->is_regex && !topic_list_matches(list, name)) continue;
        if (update_seen_topic(list, console, name, told->partitions_count, told->topic_id)) NAMES_ADD(&recreated, "%s", name);
    }
    arena_rewind(arena, mark);
    return recreated;
}

void topic_list_close(struct topic_list *list)
{
    map_deinit(&list->seen);
    if (list->is_compiled) regfree(&list->expression);
}

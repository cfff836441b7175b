#include "broker/cli/records/topic_access.h"

#include "broker/cli/admin/names.h"
#include "gen/kmsg.h"
#include "proto/api.h"
#include "proto/errors.h"

#define METADATA_VERSION 9

static const char *find_access_setting(const void *user, const char *name)
{
    for (const struct pair *pair = ((const struct pairs *)user)->first; pair; pair = pair->next)
        if (strcmp(pair->key, name) == 0) return pair->value;
    return NULL;
}

static void report_missing_topic(const struct topic_access *access, struct console *console, struct router *router)
{
    struct names topics = {.arena = &console->arena};
    const struct metadata_response *all =
        router_ask_any(router, API_METADATA, METADATA_VERSION, &(struct metadata_request){.topics_count = -1});
    for (int32_t i = 0; all && i < all->topics_count; i++) names_add(&topics, arena_text(&console->arena, all->topics[i].name));
    const char *nearest = names_nearest(&topics, access->topic);
    if (nearest)
        cli_note(console->command, "there is no topic %s (did you mean %s?)", access->topic, nearest);
    else
        cli_note(console->command, "there is no topic %s; skiff topic create makes one", access->topic);
}

static bool count_topic_partitions(struct topic_access *access, struct console *console)
{
    struct router router = {.client = access->client, .index = client_seed_index(access->client)};
    struct metadata_request request = {.topics = &(struct metadata_request_topics){.name = slice_str(access->topic)}, .topics_count = 1};
    const struct metadata_response *response = router_ask_any(&router, API_METADATA, METADATA_VERSION, &request);
    if (!response || response->topics_count != 1) return !cli_failed(console->command, "%s", client_reason(access->client));
    int16_t error = response->topics->error_code;
    access->partition_count = response->topics->partitions_count;
    if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION)
        report_missing_topic(access, console, &router);
    else if (!access->partition_count)
        cli_note(console->command, "topic %s: %s", access->topic, kafka_error_message(error));
    else if (access->partition >= access->partition_count)
        cli_note(console->command, "topic %s has the partitions 0 to %d, but no partition %lld", access->topic, access->partition_count - 1,
                 (long long)access->partition);
    return access->partition_count > 0 && access->partition < access->partition_count;
}

bool topic_access_open(struct topic_access *access, struct console *console)
{
    struct bootstrap bootstrap = console->bootstrap;
    access->topic = console->command->words[0];
    if (strlen(access->topic) > TOPIC_NAME_MAX) return !cli_failed(console->command, "a topic's name has at most %d bytes", TOPIC_NAME_MAX);
    if (!bootstrap.servers) bootstrap.servers = find_access_setting(&console->settings, "bootstrap.servers");
    bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT;
    access->client = bootstrap_connect(console->command, &bootstrap);
    if (!access->client) return false;
    access->registry = registry_client_create(
        &(struct registry_options){access->client, access->registry_urls, find_access_setting, .user = &console->settings});
    access->codec = record_codec_create(access->registry);
    return count_topic_partitions(access, console);
}

void topic_access_close(struct topic_access *access)
{
    record_codec_destroy(access->codec);
    registry_client_destroy(access->registry);
    if (access->client) client_destroy(access->client);
}

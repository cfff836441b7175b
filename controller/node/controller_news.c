/* Log lines of the active controller for people: what clients changed, and what happened to partitions. A line names the first few
 * partitions and counts the others. Changes that happen within a moment share their lines. */
#include "common/checked.h"
#include "common/config/config.h"
#include "common/log_limit.h"
#include "common/mem.h"
#include "controller/node/controller_internal.h"

#include <stdio.h>

#define COLLECT_US  200000  /* a failover is one event, though its records come in several batches */
#define INTERVAL_US 5000000 /* between two rounds of lines while it goes on */
#define SHOWN_MAX   5
#define TEXT_MAX    600
#define ITEM_MAX    400 /* a topic's name and a few brokers */

enum news_kind { NEWS_LOST, NEWS_CRASHED, NEWS_OFFLINE, NEWS_UNCLEAN, NEWS_BACK, NEWS_MOVED, NEWS_KINDS };

struct news_list {
    uint32_t count, shown;
    size_t size;
    char text[TEXT_MAX];
};

struct news {
    struct controller_node *node;
    struct env_timer timer;
    bool is_due; /* the timer runs */
    int64_t told_us;
    struct news_list lists[NEWS_KINDS];
    struct log_limit changes;
    struct refusal_history *refusals;
};

/* ---- partitions ------------------------------------------------------------------------------------------------------ */

static void add_news(struct news_list *list, const struct partition_change *change, const char *what)
{
    char item[ITEM_MAX];
    list->count++;
    /* When one has been left out, all others are, too: the line names the first ones. */
    if (list->shown + 1 < list->count || list->shown == SHOWN_MAX) return;
    size_t size =
        (size_t)snprintf(item, sizeof item, "%s%s-%d (%s)", list->shown ? ", " : "", change->topic->name, change->partition, what);
    if (size >= sizeof item || list->size + size >= sizeof list->text) return;
    memcpy(list->text + list->size, item, size + 1);
    list->size += size;
    list->shown++;
}

/* Names the brokers that hold every committed record. One of them must come back. */
static void name_eligible(const struct image_partition *partition, char *text, size_t size)
{
    const struct node_ids sets[] = {image_isr(partition), image_elr(partition)};
    size_t used = (size_t)snprintf(text, size, "broker");
    uint32_t count = 0;
    for (size_t s = 0; s < 2; s++)
        for (uint32_t i = 0; i < sets[s].count && used < size; i++)
            used += (size_t)snprintf(text + used, size - used, "%s%d", count++ ? " or " : " ", sets[s].ids[i]);
    if (count == 0 && used < size) (void)snprintf(text + used, size - used, " %d", partition->last_known_leader);
    if (count == 0 && partition->last_known_leader == NO_BROKER) (void)snprintf(text, size, "a broker that has lost the log");
}

/* Rule E4 of controller/control/partition_edit.h. */
static bool elects_longest_log(const struct image *image, const struct image_partition *partition)
{
    const struct image_broker *broker = image_broker_get(image, image_replicas(partition).ids[0]);
    return broker && !broker->is_flushing && partition->flush_rule == FLUSH_BY_NODE && partition->replica_count > 1;
}

static void collect_change(struct news *news, const struct partition_change *change)
{
    const struct image_partition *now = partition_change_now(change);
    bool had_leader = change->old_leader != NO_LEADER;
    bool is_news = change->is_new ? now->leader == NO_LEADER : now->leader != change->old_leader;
    char text[128] = "";
    /* A broker that was cut off is fenced for some milliseconds when it returns. Meanwhile its own partitions have no leader: no news. */
    if (had_leader != (now->leader != NO_LEADER))
        is_news = is_news && !sessions_is_stepping(news->node, had_leader ? change->old_leader : now->leader);
    bool is_lost = now->leader == NO_LEADER && now->isr_count + now->elr_count == 0; /* also where it had no leader before */
    if (!is_news && !is_lost) return;
    /* An undeleted partition gets its leader as soon as the running replicas have reported their logs. */
    for (uint32_t i = 0; change->is_new && i < now->elr_count; i++)
        if (image_is_active(&news->node->image, image_elr(now).ids[i])) return;
    if (now->leader == NO_LEADER) {
        name_eligible(now, text, sizeof text);
        enum news_kind lost = elects_longest_log(&news->node->image, now) ? NEWS_CRASHED : NEWS_LOST;
        add_news(&news->lists[is_lost ? lost : NEWS_OFFLINE], change, text);
        return;
    }
    struct news_list *list = &news->lists[now->recovering ? NEWS_UNCLEAN : had_leader ? NEWS_MOVED : NEWS_BACK];
    bool may_be_shown = list->count < SHOWN_MAX;
    if (may_be_shown && had_leader)
        (void)snprintf(text, sizeof text, "from broker %d to %d", change->old_leader, now->leader);
    else if (may_be_shown)
        (void)snprintf(text, sizeof text, "broker %d", now->leader);
    add_news(list, change, text);
}

/* Whether all brokers are being shut down, such as the only one. Then nobody needs to be told that partitions are offline. */
static bool is_everybody_stopped(const struct image *image)
{
    const struct image_broker *broker;
    for (uint32_t at = 0; (broker = image_next_broker(image, &at));)
        if (!broker->in_controlled_shutdown) return false;
    return true;
}

static void tell_news(struct news *news, int64_t now_us)
{
    static const struct {
        enum log_level level;
        const char *one, *many;
    } LINES[NEWS_KINDS] = {
        [NEWS_LOST] = {LOG_ERROR,
                       "partition has no replica left that proves to have all records, and stays offline until it is elected by "
                       "kafka-leader-election.sh --election-type unclean, which may lose some; its last leader",
                       "partitions have no replica left that proves to have all records, and stay offline until they are elected by "
                       "kafka-leader-election.sh --election-type unclean, which may lose some; their last leaders"},
        [NEWS_CRASHED] = {LOG_WARN, "partition waits for its replicas to elect the longest log, because all have crashed; its last leader",
                          "partitions wait for their replicas to elect the longest log, because all have crashed; their last leaders"},
        [NEWS_OFFLINE] = {LOG_ERROR, "partition is offline until a broker with all its records is back",
                          "partitions are offline until brokers with all their records are back"},
        [NEWS_UNCLEAN] = {LOG_WARN, "partition is led by a broker that was not in sync: acknowledged records may be lost",
                          "partitions are led by brokers that were not in sync: acknowledged records may be lost"},
        [NEWS_BACK] = {LOG_INFO, "partition is online again", "partitions are online again"},
        [NEWS_MOVED] = {LOG_INFO, "partition has another leader", "partitions have other leaders"},
    };
    if (is_everybody_stopped(&news->node->image)) news->lists[NEWS_OFFLINE] = (struct news_list){0};
    for (int kind = 0; kind < NEWS_KINDS; kind++) {
        struct news_list *list = &news->lists[kind];
        char more[32] = "";
        if (list->count == 0) continue;
        if (list->count > list->shown) (void)snprintf(more, sizeof more, " and %u more", list->count - list->shown);
        log_line(env_logger(news->node->env), LINES[kind].level, "controller", "%u %s: %s%s", list->count,
                 list->count == 1 ? LINES[kind].one : LINES[kind].many, list->text, more);
        *list = (struct news_list){0};
        news->told_us = now_us;
    }
}

static void on_news_timer(struct env_timer *timer, int64_t now_us)
{
    struct news *news = CONTAINER_OF(timer, struct news, timer);
    news->is_due = false;
    tell_news(news, now_us);
}

/* ---- topics that keep everything ------------------------------------------------------------------------------------- */

/* ---- the controller's side ------------------------------------------------------------------------------------------- */

void news_on_committed(struct controller_node *node, int64_t now_us)
{
    struct news *news = node->news;
    const struct image_delta *delta = &node->delta;
    if (!controller_is_active(node)) return;
    for (uint32_t i = 0; i < delta->partition_count; i++) collect_change(news, &delta->partitions[i]);
    bool has_news = false;
    for (int kind = 0; kind < NEWS_KINDS; kind++) has_news |= news->lists[kind].count > 0;
    if (!has_news || news->is_due) return;
    news->is_due = true;
    env_timer_set(node->env, &news->timer, max_i64(now_us + COLLECT_US, saturating_add_i64(news->told_us, INTERVAL_US)));
}

/* "client console-producer at 10.0.0.7 (User:ANONYMOUS) created 1 topic: ..." */
void news_on_change(struct controller_node *node, const Skiff__ForwardRequest *request, struct slice change)
{
    const struct logger *logger = env_logger(node->env);
    if (!log_limit_admits(logger, &node->news->changes, env_now_us(node->env), "changes by clients", "controller")) return;
    if (request->client_address[0])
        log_line(logger, LOG_INFO, "controller", "client %s%sat %s (%s) %.*s", request->client_id, request->client_id[0] ? " " : "",
                 request->client_address, request->principal, SLICE_ARG(change));
    else
        log_line(logger, LOG_INFO, "controller", "broker %d, because a client asked for it, %.*s", request->sender->node_id,
                 SLICE_ARG(change));
}

/* Warns of a setting that older versions stored in the metadata when a cluster was created. It still counts, whatever the file says. */
void news_begin_office(struct controller_node *node)
{
    const struct config *file = node->config.settings.file;
    const struct image_configs *defaults = image_broker_configs(&node->image, NO_BROKER);
    const char *stored = defaults ? image_configs_get(defaults, "unclean.leader.election.enable") : NULL;
    bool is_on = stored && (stored[0] == 't' || stored[0] == 'T');
    if (!is_on || !file || config_flag(file, CONFIG_UNCLEAN_LEADER_ELECTION_ENABLE)) return;
    log_line(
        env_logger(node->env), LOG_WARN, "controller",
        "unclean.leader.election.enable=true is stored in the cluster's metadata, whatever server.properties says: replicas that are not "
        "in sync may lead, and acknowledged records may be lost. To remove it: kafka-configs.sh --bootstrap-server HOST:PORT --alter "
        "--entity-type brokers --entity-default --delete-config unclean.leader.election.enable");
}

struct refusal_log news_refusals(const struct controller_node *node)
{
    return (struct refusal_log){node->news->refusals, env_logger(node->env), env_now_us(node->env)};
}

void news_end_office(struct controller_node *node)
{
    env_timer_clear(node->env, &node->news->timer);
    node->news->is_due = false;
    tell_news(node->news, env_now_us(node->env));
    log_limit_tell(env_logger(node->env), &node->news->changes, env_now_us(node->env), "changes by clients", "controller", true);
}

void news_create(struct controller_node *node)
{
    node->news = mem_alloc(sizeof *node->news);
    node->news->node = node;
    node->news->refusals = refusal_history_create();
    node->news->told_us = INT64_MIN;
    env_timer_init(&node->news->timer, on_news_timer);
}

void news_destroy(struct controller_node *node)
{
    env_timer_clear(node->env, &node->news->timer);
    refusal_history_destroy(node->news->refusals);
    mem_free(node->news);
}

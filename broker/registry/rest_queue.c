/* The order of visits on the loop. See rest_internal.h.
 *
 * A visit waits for a round (schemas_topic.h) that begins after it has come, so it sees all that was acknowledged before. Visits that come
 * together share a round. Then the core decides. Of the visits that change something one is stored at a time, and the next is decided again
 * from the catalog that has it. */
#include "broker/registry/rest_internal.h"
#include "common/checked.h"

#include <stdio.h>

#define VISIT_US       10000000   /* then a visit is answered with an error */
#define MEMORY_US      2000000    /* then a question about an id is answered without a round, so that consumers go on */
#define DECISION_NS    2000000000 /* for comparing the schemas of one request */
#define TURN_NS        2000000    /* then the loop looks at its sockets again */
#define COSTLY_US      10000
#define PAUSE_US_MAX   250000
#define BUSY_TICK_US   100000
#define IDLE_TICK_US   1000000 /* a round keeps the catalog fresh for the time in which the topic cannot be read */
#define AUDIT_TEXT_MAX 1200

static struct rest_visit *visit_of(struct list_node *node) { return CONTAINER_OF(node, struct rest_visit, node); }

static void move_visits(struct list *from, struct list *to)
{
    for (struct list_node *node; (node = list_pop_front(from));) list_push_back(to, node);
}

static void schedule_turn(struct rest *rest) { env_timer_set(rest->env, &rest->turn, env_now_us(rest->env)); }

static void end_visit(struct rest_visit *visit)
{
    if (list_is_linked(&visit->node)) list_remove(&visit->node);
    rest_publish(visit->rest);
    rest_http_give_back(visit);
}

static void fail_rest_visit(struct rest_visit *visit, enum registry_error error, const char *what)
{
    struct rest *rest = visit->rest;
    const char *trouble = *rest->topic.trouble ? rest->topic.trouble : "this node is busy";
    log_line_limited(env_logger(rest->env), &rest->failures, env_now_us(rest->env), "requests that failed", "registry", "%s: %s", what,
                     trouble);
    registry_refuse(&visit->answer, error, "%s: %s", what, trouble);
    end_visit(visit);
}

/* ---- deciding ---- */

struct decision_clock {
    struct env *env;
    int64_t end_ns;
};

static bool is_decision_late(void *user)
{
    const struct decision_clock *clock = user;
    return env_clock_ns(clock->env) > clock->end_ns;
}

static struct access access_of_visit(const struct rest_visit *visit)
{
    struct access access = authorizer_access(visit->rest->authorizer, visit->principal, visit->peer);
    access.via = visit->via;
    access.api = "schema registry";
    return access;
}

static void decide_visit(struct rest_visit *visit)
{
    struct rest *rest = visit->rest;
    struct access access = access_of_visit(visit);
    struct decision_clock clock = {rest->env, env_clock_ns(rest->env) + DECISION_NS};
    struct registry_request request = {.method = visit->method,
                                       .target = visit->target,
                                       .content_type = visit->content_type,
                                       .body = writer_slice(&visit->body),
                                       .takes_new_members = visit->takes_new_members,
                                       .access = &access,
                                       .cluster_id = rest->image.cluster_id,
                                       .catalog_bytes_max = schemas_bytes_max(rest->options.config),
                                       .wall_ms = env_wall_ms(rest->env),
                                       .is_late = is_decision_late,
                                       .user = &clock};
    registry_answer_deinit(&visit->answer);
    registry_serve(&rest->topic.catalog, &request, &visit->answer);
}

static void serve_rest_visit(struct rest_visit *visit)
{
    struct rest *rest = visit->rest;
    decide_visit(visit);
    if (visit->answer.lacks_room) {
        rest->full_count++;
        budget_reached(env_budgets(rest->env), BUDGET_SCHEMA_BYTES,
                       "the registry refuses a change by %.200s: its schemas take %zu of %zu bytes, and one user may have three quarters. "
                       "Raise schema.registry.max.bytes, or delete versions permanently",
                       visit->principal, rest->topic.catalog.bytes, schemas_bytes_max(rest->options.config));
    }
    const char *refusal = visit->answer.batch ? schemas_topic_check_policy(&rest->topic) : NULL;
    if (refusal) registry_refuse(&visit->answer, REGISTRY_STORE_FAILED, "%s", refusal);
    if (!visit->answer.batch) {
        end_visit(visit);
    } else if (rest->writing) {
        registry_answer_deinit(&visit->answer);
        list_push_back(&rest->changing, &visit->node);
    } else {
        rest->writing = visit;
        schemas_topic_append(&rest->topic, visit->answer.batch);
    }
}

static uint64_t sender_of(const struct rest_visit *visit)
{
    return map_hash(map_hash(0, slice_str(visit->principal)), slice_str(visit->peer));
}

/* After a costly request, the other requests of its sender go behind those of everybody else. */
static void put_sender_last(struct rest *rest, uint64_t sender)
{
    struct list all, own;
    list_init(&all);
    list_init(&own);
    move_visits(&rest->ready, &all);
    for (struct list_node *node; (node = list_pop_front(&all));)
        list_push_back(sender_of(visit_of(node)) == sender ? &own : &rest->ready, node);
    move_visits(&own, &rest->ready);
}

/* The request of another user needs a dozen turns of the loop before it is ready, for its handshake, its login and its round. Without a
 * pause, each of these turns would wait for one more costly decision. */
static void pause_costly_user(struct rest *rest, uint64_t user, int64_t cost_us)
{
    if (cost_us < COSTLY_US) return;
    rest->paused_user = user;
    rest->paused_until_us = env_now_us(rest->env) + cost_us + min_i64(cost_us, PAUSE_US_MAX); /* now is still the turn's start */
}

/* NULL: no visit of the list may be served now. */
static struct rest_visit *take_unpaused_visit(struct rest *rest, struct list *visits)
{
    bool has_pause = env_now_us(rest->env) < rest->paused_until_us;
    LIST_FOR_EACH (visits, node) {
        if (has_pause && visit_of(node)->pool_user == rest->paused_user) continue;
        list_remove(node);
        return visit_of(node);
    }
    if (!list_is_empty(visits)) env_timer_set(rest->env, &rest->turn, rest->paused_until_us);
    return NULL;
}

/* A catalog that is being read again from the start is no base for a decision. */
static void on_rest_turn(struct env_timer *timer, int64_t)
{
    struct rest *rest = CONTAINER_OF(timer, struct rest, turn);
    int64_t end_ns = env_clock_ns(rest->env) + TURN_NS;
    while (rest->topic.synced_us > 0) {
        struct rest_visit *visit = rest->writing ? NULL : take_unpaused_visit(rest, &rest->changing);
        if (!visit && !(visit = take_unpaused_visit(rest, &rest->ready))) return;
        uint64_t sender = sender_of(visit), user = visit->pool_user;
        int64_t began_ns = env_clock_ns(rest->env);
        serve_rest_visit(visit);
        pause_costly_user(rest, user, (env_clock_ns(rest->env) - began_ns) / 1000);
        if (env_clock_ns(rest->env) < end_ns) continue;
        put_sender_last(rest, sender);
        env_timer_set(rest->env, timer, env_now_us(rest->env) + 1);
        return;
    }
}

/* ---- reports of the topic ---- */

static void on_rest_round_begun(struct schemas_topic *topic)
{
    struct rest *rest = CONTAINER_OF(topic, struct rest, topic);
    move_visits(&rest->unsynced, &rest->syncing);
}

static void on_rest_round_over(struct schemas_topic *topic)
{
    struct rest *rest = CONTAINER_OF(topic, struct rest, topic);
    if (!rest->writing) *topic->trouble = '\0';
    move_visits(&rest->syncing, &rest->ready);
    rest_publish(rest);
    schedule_turn(rest);
}

static void take_stored_change(struct rest_visit *visit)
{
    struct access access = access_of_visit(visit);
    char text[AUDIT_TEXT_MAX];
    if (visit->answer.has_more) {
        if (writer_size(&visit->first_body) == 0) writer_bytes(&visit->first_body, writer_slice(&visit->answer.body));
        list_push_front(&visit->rest->changing, &visit->node);
        return;
    }
    if (writer_size(&visit->first_body) > 0) {
        writer_deinit(&visit->answer.body);
        writer_bytes(&visit->answer.body, writer_slice(&visit->first_body));
    }
    (void)snprintf(text, sizeof text, "%s %s", visit->method, visit->target);
    audit_change(&visit->rest->authorizer->audit, &access, slice_str(text));
    if (writer_size(&visit->answer.warning) > 0)
        log_line(env_logger(visit->rest->env), LOG_WARN, "registry", "%.*s", SLICE_ARG(writer_slice(&visit->answer.warning)));
    end_visit(visit);
}

static void on_change_appended(struct schemas_topic *topic, enum append_outcome outcome)
{
    struct rest *rest = CONTAINER_OF(topic, struct rest, topic);
    struct rest_visit *visit = rest->writing;
    size_t size = visit->answer.batch->size;
    buf_unref(visit->answer.batch);
    visit->answer.batch = NULL;
    rest->writing = NULL;
    schedule_turn(rest);
    switch (outcome) {
    case APPEND_STORED: take_stored_change(visit); break;
    case APPEND_OVERTAKEN:
        rest->numbers.conflicts++;
        list_push_front(&rest->changing, &visit->node);
        break;
    case APPEND_TOO_LARGE:
        registry_refuse(&visit->answer, REGISTRY_SCHEMA_TOO_LARGE,
                        "The schema takes %zu bytes as a record: split it, or raise max.message.bytes of the topic " SCHEMAS_TOPIC ".",
                        size);
        end_visit(visit);
        break;
    case APPEND_REFUSED: fail_rest_visit(visit, REGISTRY_STORE_FAILED, "The topic " SCHEMAS_TOPIC " refuses the change"); break;
    }
}

/* ---- time ---- */

static bool answer_from_memory(struct rest_visit *visit, int64_t now_us)
{
    struct rest *rest = visit->rest;
    int64_t since_us = rest->topic.round_begun_us ? min_i64(rest->topic.round_begun_us, visit->arrived_us) : visit->arrived_us;
    if (visit->has_tried_memory || rest->topic.synced_us == 0 || now_us - since_us < MEMORY_US) return false;
    visit->has_tried_memory = true;
    decide_visit(visit);
    if (!visit->answer.is_lasting) {
        registry_answer_deinit(&visit->answer);
        return false;
    }
    rest->numbers.stale_answers++;
    end_visit(visit);
    return true;
}

static bool look_at_waiting_visits(struct list *visits, bool waits_for_round, int64_t now_us)
{
    LIST_FOR_EACH (visits, node) {
        struct rest_visit *visit = visit_of(node);
        if (waits_for_round && answer_from_memory(visit, now_us)) continue;
        if (now_us - visit->arrived_us < VISIT_US) continue;
        fail_rest_visit(visit, REGISTRY_TIMED_OUT,
                        waits_for_round ? "The topic " SCHEMAS_TOPIC " could not be read in time" : "The request timed out in the queue");
    }
    return !list_is_empty(visits);
}

static void on_rest_tick(struct env_timer *timer, int64_t now_us)
{
    struct rest *rest = CONTAINER_OF(timer, struct rest, tick);
    struct rest_visit *writing = rest->writing;
    bool is_busy = writing != NULL;
    is_busy |= look_at_waiting_visits(&rest->syncing, true, now_us);
    is_busy |= look_at_waiting_visits(&rest->unsynced, true, now_us);
    is_busy |= look_at_waiting_visits(&rest->ready, false, now_us);
    is_busy |= look_at_waiting_visits(&rest->changing, false, now_us);
    if (writing && now_us - writing->arrived_us >= VISIT_US) {
        schemas_topic_abandon_append(&rest->topic);
        rest->writing = NULL;
        fail_rest_visit(writing, REGISTRY_TIMED_OUT,
                        "The topic " SCHEMAS_TOPIC " has not confirmed the change, which may be stored or not");
        schedule_turn(rest);
    }
    if (rest->authorizer->is_loaded && schemas_topic_exists(&rest->topic)) schemas_topic_sync(&rest->topic);
    rest_publish(rest);
    env_timer_set(rest->env, timer, now_us + (is_busy ? BUSY_TICK_US : IDLE_TICK_US));
}

void rest_queue_add(struct rest_visit *visit)
{
    struct rest *rest = visit->rest;
    if (answer_from_memory(visit, env_now_us(rest->env))) return;
    list_push_back(&rest->unsynced, &visit->node);
    schemas_topic_sync(&rest->topic);
}

void rest_queue_init(struct rest *rest)
{
    list_init(&rest->unsynced);
    list_init(&rest->syncing);
    list_init(&rest->ready);
    list_init(&rest->changing);
    rest->topic.on_round_begun = on_rest_round_begun;
    rest->topic.on_round_over = on_rest_round_over;
    rest->topic.on_appended = on_change_appended;
    env_timer_init(&rest->turn, on_rest_turn);
    env_timer_init(&rest->tick, on_rest_tick);
    env_timer_set(rest->env, &rest->tick, env_now_us(rest->env));
}

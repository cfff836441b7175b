/* Adds, lists and removes the rules of a node (proto/faults.proto). A change is answered when every shard has made it. */
#include "broker/coordinators/share/queues.h"
#include "broker/handlers/faults.h"
#include "broker/handlers/shards.h"
#include "common/checked.h"
#include "controller/security/authorizer.h"
#include "proto/pb.h"
#include "proto/private_api.h"

#define REQUEST_BYTES_MAX 4096
#define FIRST_SHARD       1u /* a shard_set */

struct rule_leg {
    struct errand_leg leg;
    struct dispatch *shard;
};

struct rule_errand {
    struct errand errand;
    struct request *request;
    Skiff__FaultRequest__BodyCase change;
    struct fault_rule *rules[FAULT_RULES_MAX]; /* that the request is about */
    size_t rule_count;
    struct rule_leg legs[SHARDS_MAX];
};

struct shard_faults *shard_faults_create(struct fault_sink registry)
{
    struct shard_faults *faults = mem_alloc(sizeof *faults);
    list_init(&faults->held);
    faults->registry = registry;
    return faults;
}

void shard_faults_destroy(struct shard_faults *faults)
{
    for (size_t i = 0; faults && i < faults->rule_count; i++) fault_rule_unref(faults->rules[i]);
    mem_free(faults);
}

static struct rule_errand *rule_errand_of(struct errand *errand) { return CONTAINER_OF(errand, struct rule_errand, errand); }

/* ---- at each shard ---- */

static void add_shard_rule(struct dispatch *shard, struct fault_rule *rule)
{
    shard->faults->rules[shard->faults->rule_count++] = fault_rule_ref(rule);
    shard->faults->last_serial = rule->serial;
    /* A ShareFetch that went on waiting would acquire records, which would stay locked although its client gets only the error. */
    if (rule->api_key == API_SHARE_FETCH && rule->effect == EFFECT_REQUEST_ERROR) queues_end_waits(shard->queues);
}

static void remove_shard_rule(struct dispatch *shard, struct fault_rule *rule)
{
    struct shard_faults *faults = shard->faults;
    size_t kept = 0;
    for (size_t i = 0; i < faults->rule_count; i++)
        if (faults->rules[i] != rule) faults->rules[kept++] = faults->rules[i];
    ASSERT(kept + 1 == faults->rule_count);
    faults->rule_count = kept;
    rule->is_removed = true;
    fault_release_answers(shard, rule);
    fault_rule_unref(rule);
}

static void change_shard_rules(struct errand_leg *leg, int64_t)
{
    const struct rule_errand *e = rule_errand_of(leg->errand);
    struct dispatch *shard = CONTAINER_OF(leg, struct rule_leg, leg)->shard;
    if (e->change == SKIFF__FAULT_REQUEST__BODY_ADD) add_shard_rule(shard, e->rules[0]);
    for (size_t i = 0; e->change == SKIFF__FAULT_REQUEST__BODY_REMOVE && i < e->rule_count; i++) remove_shard_rule(shard, e->rules[i]);
    errand_return(leg);
}

/* ---- at the first shard ---- */

static void respond_with_rules(struct errand *errand, int64_t)
{
    const struct rule_errand *e = rule_errand_of(errand);
    Skiff__FaultStatus *statuses = mem_calloc(e->rule_count, sizeof *statuses), *list[FAULT_RULES_MAX];
    Skiff__FaultResponse response;
    skiff__fault_response__init(&response);
    for (size_t i = 0; i < e->rule_count; i++) {
        list[i] = &statuses[i];
        skiff__fault_status__init(list[i]);
        list[i]->id = e->rules[i]->id;
        list[i]->rule = e->rules[i]->spec;
        list[i]->hits = e->rules[i]->hits;
    }
    response.rules = list;
    response.n_rules = e->rule_count;
    response.last_id = e->legs[0].shard->faults->last_id;
    (void)fault_admin_respond(e->request, &response);
    mem_free(statuses);
}

static void deinit_rule_errand(struct errand *errand)
{
    const struct rule_errand *e = rule_errand_of(errand);
    for (size_t i = 0; i < e->rule_count; i++) fault_rule_unref(e->rules[i]);
}

static void on_rule_request_abandoned(struct request *request)
{
    errand_abandon(request->user, 0);
    request_finish(request);
}

/* Takes over `added`, which may be NULL. */
static enum request_progress start_rule_errand(struct dispatch *dispatch, struct request *request, const Skiff__FaultRequest *message,
                                               struct fault_rule *added)
{
    static const struct errand_type type = {.begin = change_shard_rules, .on_done = respond_with_rules, .deinit = deinit_rule_errand};
    const struct shard_faults *faults = dispatch->faults;
    struct rule_errand *e = mem_alloc(sizeof *e);
    errand_init(&e->errand, &type, dispatch->env);
    e->request = request;
    e->change = message->body_case;
    if (added) e->rules[e->rule_count++] = added;
    for (size_t i = 0; !added && i < faults->rule_count; i++)
        if (!message->id || faults->rules[i]->id == message->id) e->rules[e->rule_count++] = fault_rule_ref(faults->rules[i]);
    for (uint32_t i = 0; i < dispatch->shard_count; i++) {
        e->legs[i].shard = i == 0 ? dispatch : dispatch->shards[i];
        errand_add(&e->errand, &e->legs[i].leg, e->legs[i].shard->env);
    }
    request->user = &e->errand;
    request->on_abandoned = on_rule_request_abandoned;
    errand_start(&e->errand);
    return REQUEST_BLOCKED;
}

static enum request_progress add_fault_rule(struct dispatch *dispatch, struct request *request, const Skiff__FaultRequest *message,
                                            struct arena *arena)
{
    struct shard_faults *faults = dispatch->faults;
    const char *reason = NULL;
    if (faults->rule_count == FAULT_RULES_MAX)
        return fault_admin_refuse(request, KAFKA_INVALID_REQUEST, "a broker holds at most %d rules: clear some", FAULT_RULES_MAX);
    int64_t id = message->id ? message->id : saturating_add_i64(max_i64(faults->last_id, message->last_id), 1);
    struct fault_rule *rule = fault_rule_create(id, message->add, arena, &reason);
    if (!rule) return fault_admin_refuse(request, KAFKA_INVALID_REQUEST, "%s", reason);
    bool is_for_registry = rule->api_key == FAULT_REGISTRY_API;
    if (is_for_registry ? !faults->registry.add : rule->api_key != FAULT_ANY_API && !fault_can_hit_api(rule->api_key)) {
        fault_rule_unref(rule);
        return fault_admin_refuse(request, KAFKA_INVALID_REQUEST, "%s takes no faults: %s", message->add->api,
                                  is_for_registry ? "set schema.registry.listener on all brokers"
                                                  : "it is part of a login, or brokers do not serve it");
    }
    if (is_for_registry) faults->registry.add(faults->registry.user, rule);
    faults->last_id = max_i64(faults->last_id, id);
    rule->serial = faults->last_serial + 1;
    return start_rule_errand(dispatch, request, message, rule);
}

static enum request_progress route_fault_request(struct dispatch *dispatch, struct request *request, struct arena *arena)
{
    const Skiff__FaultRequest *message = pb_unpack(&skiff__fault_request__descriptor, request->body, arena);
    if (!message || pb_has_unknown(&message->base) || request->api_version != PRIVATE_API_VERSION)
        return fault_admin_refuse(request, KAFKA_INVALID_REQUEST, "node %d cannot read the request: use the same version of skiff",
                                  dispatch->node_id);
    if (message->body_case == SKIFF__FAULT_REQUEST__BODY_ACTION) return fault_action_serve(dispatch, request, message->action);
    if (shard_set_of_home(dispatch) != FIRST_SHARD) return shard_relay(dispatch, request, NULL, FIRST_SHARD);
    if (message->body_case == SKIFF__FAULT_REQUEST__BODY_ADD) return add_fault_rule(dispatch, request, message, arena);
    return start_rule_errand(dispatch, request, message, NULL);
}

enum request_progress fault_admin_serve(struct dispatch *dispatch, struct request *request)
{
    struct access access = authorizer_access_of_request(dispatch->authorizer, request);
    if (!request->stand_in && !access_allows_cluster(&access, ACL_ALTER))
        return fault_admin_refuse(request, KAFKA_CLUSTER_AUTHORIZATION_FAILED, "faults need the permission to Alter the cluster");
    if (!dispatch->faults)
        return fault_admin_refuse(request, KAFKA_POLICY_VIOLATION, "node %d takes no faults: start it with --allow-faults",
                                  dispatch->node_id);
    if (request->body.n > REQUEST_BYTES_MAX)
        return fault_admin_refuse(request, KAFKA_INVALID_REQUEST, "the request has %zu bytes, and %d are allowed: use shorter names",
                                  request->body.n, REQUEST_BYTES_MAX);
    LOCAL_ARENA(arena, pb_unpack_budget(request->body.n));
    return route_fault_request(dispatch, request, &arena);
}

/* Faults on request (broker/faults/README.md). Without --allow-faults, dispatch->faults and call->fault are NULL, and only
 * fault_admin_serve() is called. One owner thread: the shard's. */
#ifndef SKIFF_BROKER_HANDLERS_FAULTS_H
#define SKIFF_BROKER_HANDLERS_FAULTS_H

#include "broker/faults/fault_match.h"
#include "broker/handlers/handler.h"

#define FAULT_RULES_MAX 256

/* All shards have the same rules in the same order, because each change starts at the first shard. */
struct shard_faults {
    struct fault_rule *rules[FAULT_RULES_MAX];
    size_t rule_count;
    int64_t last_id;
    struct list held; /* answers, in fault_answer.c */
    uint64_t injected_count;
};

/* The error that a handler is to return for this topic or group, instead of serving it. Mostly NONE. */
static inline enum kafka_error call_injected_error(const struct call *call, struct slice name)
{
    return call->fault && call->fault->effect == EFFECT_ENTRY_ERROR ? fault_rule_error_of(call->fault, name) : KAFKA_NONE;
}

/* ---- fault_inject.c ---- */

/* Whether the API is served, and its requests pass the rules. */
bool fault_can_hit_api(int16_t api_key);
/* Sets call->fault if a rule hits the request. Returns true if that has ended the call, though perhaps not its request. */
bool fault_inject(struct call *call, const void *message);

/* ---- fault_answer.c ---- */

/* For a call with a fault, in place of request_respond_with_room(), or of request_finish() if `count` is 0. */
void fault_answer(struct call *call, struct env_piece *pieces, size_t count);
/* Ends the wait of all answers that the rule holds back. */
void fault_release_answers(struct dispatch *dispatch, const struct fault_rule *rule);
/* Answers a PRIVATE_API_FAULTS. */
enum request_progress fault_admin_respond(struct request *request, const Skiff__FaultResponse *response);
enum request_progress fault_admin_refuse(struct request *request, enum kafka_error error, const char *format, ...) PRINTF_LIKE(3, 4);

/* ---- fault_admin.c ---- */

struct shard_faults *shard_faults_create(void);
/* After the connections are closed. Takes NULL. */
void shard_faults_destroy(struct shard_faults *faults);
/* Serves a PRIVATE_API_FAULTS. */
enum request_progress fault_admin_serve(struct dispatch *dispatch, struct request *request);

/* ---- fault_actions.c ---- */

enum request_progress fault_action_serve(struct dispatch *dispatch, struct request *request, const Skiff__FaultAction *action);

#endif

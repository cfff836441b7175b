/* An admin client in the process of a model client. It sends one request at a time, in any version, to any broker or directly to a
 * controller, and has the response judged by a metadata_history. */
#ifndef SKIFF_TESTS_SIM_FEATURES_ADMIN_SESSION_H
#define SKIFF_TESTS_SIM_FEATURES_ADMIN_SESSION_H

#include "common/array.h"
#include "proto/api.h"
#include "tests/sim/checkers/metadata_history.h"
#include "tests/sim/cluster/faults_internal.h"
#include "tests/sim/workloads/client.h"

#define ADMIN_TIMEOUT_MS             500 /* in requests */
#define SESSION_PICK(session, array) ((array)[session_draw(session, ARRAY_COUNT(array))])

struct admin_session;
typedef void session_step_fn(struct admin_session *session);
/* `error` is the first one anywhere in the response. Not called if that leaves the outcome unknown. */
typedef void session_check_fn(struct admin_session *session, int16_t error, const void *response);

struct admin_session {
    /* Set by the feature. */
    const char *name; /* also its client id */
    struct metadata_history *history;
    session_step_fn *step;                                           /* may send a request */
    void (*on_failure)(struct admin_session *session, enum err err); /* optional: no response has come */
    int64_t pause_ms;
    struct dialer *dialer; /* NULL: the super user's */
    bool outlasts_faults;  /* it takes steps in PHASE_END, too */
    bool reconnects;       /* for each request */

    /* The request under way. Its target is drawn before step(), and again if that does not serve the API. */
    struct cluster_node *node;
    bool is_direct;            /* to the node's controller */
    uint32_t object, argument; /* for the check */
    int64_t sent_us;
    int64_t node_index, leaders_index; /* the oldest metadata by which the target, or an active controller, may respond */
    int64_t committed_index;           /* the oldest by which a change may be acknowledged */
    int32_t controller_id;             /* as the target knew it */
    session_check_fn *check;
    size_t change;    /* in the history; SIZE_MAX: none */
    bool has_changed; /* at once, and so by this very request */

    struct cluster *cluster;
    struct prng prng;
    struct env_timer timer;
    struct client_call call;
    struct channel *channels[WORKLOAD_NODES_MAX][2];
    int64_t avoided_until_us[WORKLOAD_NODES_MAX];
};

/* It takes steps until PHASE_END. */
void session_begin(struct admin_session *session, struct cluster *cluster, struct client *client);
static inline uint32_t session_draw(struct admin_session *session, size_t count) { return (uint32_t)prng_below(&session->prng, count); }
static inline bool session_one_in(struct admin_session *session, size_t count) { return session_draw(session, count) == 0; }
static inline const char *session_api(const struct admin_session *session) { return api_name(session->call.call.api_key); }
/* Draws another target, unless it is a broker. */
void session_target_broker(struct admin_session *session);
/* `check` may be NULL. */
void session_send(struct admin_session *session, int16_t api_key, int16_t version_min, const void *request, session_check_fn *check);
/* Sends a request whose effect is `change`. The caller may set `check` afterwards, to check more than M-ACK does. */
void session_change(struct admin_session *session, int16_t api_key, int16_t version_min, const void *request,
                    const struct object_change *change);
/* Sends an IncrementalAlterConfigs with one setting. `value` NULL deletes it. */
void session_change_config(struct admin_session *session, int8_t type, const char *resource, const char *name, const char *value,
                           const struct object_change *change);
/* Sends a request that must get this error. */
void session_send_invalid(struct admin_session *session, int16_t api_key, int16_t version_min, const void *request,
                          enum kafka_error refusal);
/* M-READ. */
void session_saw(struct admin_session *session, uint32_t object, uint32_t mask, const struct object_state *seen);
/* Fails the run unless the condition holds, which it returns. */
bool session_demand(struct admin_session *session, bool holds, const char *id, const char *otherwise);

#endif

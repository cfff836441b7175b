/* Shared by the files of the shell. A visit is one request of HTTP, from its first line to the end of its answer.
 *
 *   rest.c         life, the image, metrics
 *   rest_http.c    libmicrohttpd's thread: reads a visit, hands it to the loop, and sends its answer
 *   rest_faults.c  the rules of `skiff fault`, and which of them hits a visit
 *   rest_login.c   on the loop: who the visitor is
 *   rest_queue.c   on the loop: waits for a round, serves the visit, and stores its change */
#ifndef SKIFF_BROKER_REGISTRY_REST_INTERNAL_H
#define SKIFF_BROKER_REGISTRY_REST_INTERNAL_H

#include "broker/http/https_relay.h"
#include "broker/http/server.h"
#include "broker/registry/core/registry.h"
#include "broker/registry/rest.h"
#include "broker/registry/topic/schemas_topic.h"
#include "common/config/review.h"
#include "common/pool.h"
#include "controller/metadata/delta.h"
#include "controller/security/node_security.h"
#include "proto/net/gate.h"

#include <pthread.h>

#define KNOWN_PASSWORDS    1024

/* Belongs to the loop while its connection is suspended, otherwise to libmicrohttpd's thread. */
struct rest_visit {
    struct rest *rest;
    struct MHD_Connection *connection;
    struct list_node held; /* under the mutex: in the inbox, or among those that the loop has taken */
    /* The request. The headers are libmicrohttpd's. */
    char *target, *certificate;
    char peer[ENV_ADDRESS_MAX];
    const char *method, *content_type, *authorization;
    bool takes_new_members;
    struct writer body;
    struct pool_holding holding; /* of rest->large */
    uint64_t pool_user;          /* stands for the principal, or without a login for the address */
    int64_t began_ms;
    bool is_head_only; /* the loop shall only check the login */
    bool has_met_faults;
    struct fault_rule *fault; /* that has hit it; a reference */
    /* Of the loop. */
    struct list_node node; /* in one of the queue's lists */
    struct env_timer delay;
    char *principal;
    char *via; /* who has got the ticket; NULL without one */
    int64_t arrived_us;
    bool has_tried_memory;
    struct registry_answer answer; /* status 0: none yet */
    struct writer first_body;      /* of a change in several batches */
};

struct rest_numbers {
    uint64_t stale_answers, conflicts, logins, refused_logins, lenient_logins, denials, skipped_records;
    size_t subjects, versions, bytes;
    int64_t offset, certificate_expiry_s;
};

struct rest {
    struct rest_options options;
    _Atomic int32_t percent_used;
    _Atomic uint64_t full_count;
    struct listener_config listener;
    struct io *io;
    struct env *env;
    struct http_server server;
    struct https_relay *relay;
    bool has_thread;
    /* The loop's. */
    struct image image;
    struct image_delta delta;
    bool is_image_broken, has_told_policy;
    struct node_security *security;
    struct authorizer *authorizer;
    struct gate *gate; /* NULL: PLAINTEXT */
    struct digest known_passwords[KNOWN_PASSWORDS];
    struct list password_checks; /* that wait for the one that is being salted */
    bool is_salting;
    struct schemas_topic topic;
    /* Visits wait for a round to begin, for it to end, for their turn, and for the change before theirs. */
    struct list unsynced, syncing, ready, changing;
    struct rest_visit *writing;
    uint64_t paused_user; /* after a costly decision, its visits wait until paused_until_us */
    int64_t paused_until_us;
    struct env_timer turn, tick;
    struct env_message activation;
    struct log_limit failures, refusals;
    struct rest_numbers numbers;
    /* Shared. */
    _Atomic uint64_t answer_counts[6]; /* by the first digit of the status */
    pthread_mutex_t mutex;
    struct pool large; /* the memory of large bodies and answers */
    struct log_limit large_lines;
    struct list inbox, taken;
    struct env_message doorbell;
    bool is_ringing, is_stopping;
    struct rest_numbers published;
    struct fault_rule *faults[FAULT_RULES_MAX]; /* references; some may be removed already */
    size_t fault_count;
};

/* ---- rest_http.c ---- */

enum err rest_http_open(struct rest *rest, char reason[static CONFIG_LINE_MAX]);
/* After the loop has ended. */
void rest_http_close(struct rest *rest);
/* On the loop: the visit goes back to libmicrohttpd's thread, with its answer, or without one to be read to its end. */
void rest_http_give_back(struct rest_visit *visit);

/* ---- rest_faults.c ---- */

/* Counts the hit, and returns a reference to its rule. NULL: no rule hits the request. */
struct fault_rule *rest_faults_hit(struct rest *rest, struct slice user_agent);
void rest_faults_deinit(struct rest *rest);

/* ---- rest_login.c ---- */

/* Gives the visit back, or passes it to rest_queue_add() with its principal. */
void rest_log_in(struct rest_visit *visit);
/* After the loop has ended. */
void rest_drop_password_checks(struct rest *rest);
/* The on_refused() of the relay. */
void rest_on_tls_refused(void *rest, const char *peer, struct slice reason);

/* ---- rest_queue.c ---- */

void rest_queue_init(struct rest *rest);
void rest_queue_add(struct rest_visit *visit);

/* ---- rest.c ---- */

/* Makes the loop's numbers known to rest_measure(). */
void rest_publish(struct rest *rest);

#endif

/* What one visitor or user may take of the console (docs/reference/limits.md). Each limit that is reached is logged and counted. Times are
 * arguments. One owner thread: libmicrohttpd's.
 *
 * A request that is whole holds a place until its response is sent. A party is the user of a session, or else the visitor's network. */
#ifndef SKIFF_BROKER_HTTP_SITE_LIMITS_H
#define SKIFF_BROKER_HTTP_SITE_LIMITS_H

#include "common/config/config.h"
#include "common/list.h"
#include "common/pool.h"
#include "common/token_bucket.h"

#define SMALL_BODY_BYTES_MAX ((size_t)8192) /* every request may have a body of this size */
#define LOGIN_INTERVAL_US    INT64_C(6000000)
#define LOGIN_NAME_FACTOR    3 /* a name may fail so much more often than an address, so that one stranger cannot lock a user out */
#define VISITOR_WAIT_US_MAX  INT64_C(12000000)
#define LIMIT_BUCKETS        256
#define KNOWN_PARTIES        256
#define PARTY_BYTES          256

/* Each kind has places of its own, so that strangers take none of those for sessions, and an issuer that hangs none of those for
 * passwords. */
enum place_kind { PLACE_OF_SESSION, PLACE_OF_VISITOR, PLACE_OF_LOGIN, PLACE_OF_SIGN_ON };
struct place {
    struct list_node node;
    enum place_kind kind;
    char party[PARTY_BYTES]; /* a copy, because the visit's thread writes its user while other visits are compared with it */
    size_t answer_bytes;     /* that wait to be read */
    struct pool_holding body;
};

/* Those with the latest good logins, the newest first. They share nothing, so that no stranger can lock them out. */
struct known_parties {
    size_t count;
    struct known_party {
        uint64_t hash;
        int64_t paid_until_us; /* only of a network */
    } items[KNOWN_PARTIES];
};

/* Parties share buckets, so that many of them neither need memory nor get more than all buckets have. */
struct site_limits {
    struct logger logger;
    uint64_t seed;
    size_t places_max, answer_bytes_max;
    struct pool bodies;
    double visitor_cpu_share;
    struct list places;
    struct token_bucket visitor_cpu[LIMIT_BUCKETS];
    int64_t network_paid_until_us[LIMIT_BUCKETS], name_paid_until_us[LIMIT_BUCKETS];
    struct known_parties known_networks, known_logins; /* a login is a name with a network */
    struct log_limit lines[BUDGET_COUNT];
    _Atomic uint64_t reached[BUDGET_COUNT]; /* any thread may read them */
};

void site_limits_init(struct site_limits *limits, const struct config *config, struct logger logger, uint64_t seed);
/* Counts a limit, and logs a warning. */
void site_limit_reached(struct site_limits *limits, enum budget budget, int64_t now_us, const char *format, ...) PRINTF_LIKE(4, 5);

/* The caller has set the kind and the party. */
bool site_limits_has_place(struct site_limits *limits, const struct place *place);
/* The same, and takes it, unless it is taken already. */
NODISCARD bool site_limits_take_place(struct site_limits *limits, struct place *place, int64_t now_us);
/* Does nothing if the place was not taken. */
void site_limits_leave_place(struct place *place);
/* A body changes its size. After false it counts as empty. The place need not be taken. */
bool site_limits_resize_body(struct site_limits *limits, struct place *place, size_t bytes, int64_t now_us);

/* How long a request without a login has to wait, because of the CPU time that its network has used. */
int64_t site_limits_visitor_wait_us(struct site_limits *limits, const char *network, int64_t now_us);
void site_limits_charge_visitor(struct site_limits *limits, const char *network, int64_t cpu_us, int64_t now_us);

/* Counts a login as failed before it is tried, so that parallel ones count too. Returns NULL, or why it may not be tried now. `name` is
 * empty if the request has none. */
const char *site_limits_charge_login(struct site_limits *limits, const char *network, const char *name, int64_t now_us);
/* Takes back the charge for a login that was no wrong guess. */
void site_limits_refund_login(struct site_limits *limits, const char *network, const char *name);
/* From now on the failures in other networks do not hold up the user in this one. */
void site_limits_note_good_login(struct site_limits *limits, const char *network, const char *name);

#endif

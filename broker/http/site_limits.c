#include "broker/http/site_limits.h"

#include "common/checked.h"
#include "common/map.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdarg.h>
#include <stdio.h>

#define VISITOR_BURST_S 10

void site_limits_init(struct site_limits *limits, const struct config *config, struct logger logger, uint64_t seed)
{
    limits->logger = logger;
    limits->seed = seed;
    limits->places_max = config_budget(config, BUDGET_CONSOLE_REQUESTS);
    limits->bodies.size = config_budget(config, BUDGET_CONSOLE_BODY_BYTES);
    limits->answer_bytes_max = config_budget(config, BUDGET_CONSOLE_ANSWER_BYTES);
    limits->visitor_cpu_share = (double)config_number(config, CONFIG_ADMIN_HTTP_VISITOR_CPU_PERCENT) / 100;
    list_init(&limits->places);
    for (size_t i = 0; i < LIMIT_BUCKETS; i++) limits->visitor_cpu[i].seconds = VISITOR_BURST_S;
}

void site_limit_reached(struct site_limits *limits, enum budget budget, int64_t now_us, const char *format, ...)
{
    char text[LOG_LINE_MAX];
    STR_FORMAT_ARGUMENTS(text, format);
    limits->reached[budget]++;
    log_line_limited(&limits->logger, &limits->lines[budget], now_us, budget_label(budget), "limits", "%s: %s", budget_label(budget), text);
}

static uint64_t hash_party(const struct site_limits *limits, const char *party) { return map_hash(limits->seed, slice_str(party)); }

/* ---- places and bodies ---- */

static bool has_room_for_answer(struct site_limits *limits, const struct place *place, int64_t now_us)
{
    size_t bytes = 0;
    size_t own_bytes = 0;
    LIST_FOR_EACH (&limits->places, node) {
        const struct place *other = CONTAINER_OF(node, struct place, node);
        bool is_own = other->kind == place->kind && (place->kind == PLACE_OF_VISITOR || strcmp(other->party, place->party) == 0);
        bytes += other->answer_bytes;
        own_bytes += is_own ? other->answer_bytes : 0;
    }
    bool is_login = place->kind == PLACE_OF_LOGIN || place->kind == PLACE_OF_SIGN_ON;
    if (is_login || (bytes < limits->answer_bytes_max && own_bytes < limits->answer_bytes_max / 2)) return true;
    site_limit_reached(limits, BUDGET_CONSOLE_ANSWER_BYTES, now_us, "a request of %s is refused: responses of %zu bytes are not read yet",
                       place->party, bytes);
    return false;
}

/* `party` NULL: of all. */
static size_t count_site_places(struct site_limits *limits, enum place_kind kind, const char *party)
{
    size_t count = 0;
    LIST_FOR_EACH (&limits->places, node) {
        const struct place *other = CONTAINER_OF(node, struct place, node);
        count += other->kind == kind && (!party || strcmp(other->party, party) == 0);
    }
    return count;
}

bool site_limits_has_place(struct site_limits *limits, const struct place *place)
{
    return count_site_places(limits, place->kind, NULL) < limits->places_max &&
           count_site_places(limits, place->kind, place->party) < limits->places_max * 2 / 3;
}

bool site_limits_take_place(struct site_limits *limits, struct place *place, int64_t now_us)
{
    static const char *const KINDS[] = {[PLACE_OF_SESSION] = "requests of sessions",
                                        [PLACE_OF_VISITOR] = "requests without a login",
                                        [PLACE_OF_LOGIN] = "logins",
                                        [PLACE_OF_SIGN_ON] = "logins with OpenID Connect"};
    if (list_is_linked(&place->node)) return true;
    if (!site_limits_has_place(limits, place)) {
        site_limit_reached(limits, BUDGET_CONSOLE_REQUESTS, now_us, "a request of %s is refused: %zu %s are under way, %zu of them its own",
                           place->party, count_site_places(limits, place->kind, NULL), KINDS[place->kind],
                           count_site_places(limits, place->kind, place->party));
        return false;
    }
    if (!has_room_for_answer(limits, place, now_us)) return false;
    list_push_back(&limits->places, &place->node);
    return true;
}

void site_limits_leave_place(struct place *place)
{
    if (list_is_linked(&place->node)) list_remove(&place->node);
}

bool site_limits_resize_body(struct site_limits *limits, struct place *place, size_t bytes, int64_t now_us)
{
    uint64_t user = pool_user_of(slice_str(place->kind == PLACE_OF_SESSION ? place->party : ""));
    pool_release(&limits->bodies, &place->body);
    if (bytes <= SMALL_BODY_BYTES_MAX) return true;
    if (pool_percent_used(&limits->bodies, NULL, user, bytes) > 100) {
        site_limit_reached(limits, BUDGET_CONSOLE_BODY_BYTES, now_us, "a request of %s is refused: the bodies of others have %zu bytes",
                           place->party, limits->bodies.used);
        return false;
    }
    pool_assign(&limits->bodies, &place->body, user);
    pool_set(&limits->bodies, &place->body, bytes);
    return true;
}

/* ---- the CPU time of visitors ---- */

static struct token_bucket *find_visitor_bucket(struct site_limits *limits, const char *network)
{
    return &limits->visitor_cpu[hash_party(limits, network) % LIMIT_BUCKETS];
}

int64_t site_limits_visitor_wait_us(struct site_limits *limits, const char *network, int64_t now_us)
{
    int64_t wait_us = token_bucket_wait_us(find_visitor_bucket(limits, network), limits->visitor_cpu_share * 1e6, now_us);
    if (wait_us > 0)
        site_limit_reached(limits, BUDGET_CONSOLE_VISITOR_CPU, now_us, "%s is %lld ms beyond admin.http.visitor.cpu.percent, and %s",
                           network, (long long)wait_us / 1000, wait_us > VISITOR_WAIT_US_MAX ? "is refused" : "has to wait");
    return wait_us;
}

void site_limits_charge_visitor(struct site_limits *limits, const char *network, int64_t cpu_us, int64_t now_us)
{
    token_bucket_take(find_visitor_bucket(limits, network), limits->visitor_cpu_share * 1e6, cpu_us, now_us);
}

/* ---- failed logins ---- */

static uint64_t hash_login(const struct site_limits *limits, const char *network, const char *name)
{
    return map_hash(hash_party(limits, network), slice_str(name));
}

static struct known_party *find_known_party(struct known_parties *known, uint64_t hash)
{
    for (size_t i = 0; i < known->count; i++)
        if (known->items[i].hash == hash) return &known->items[i];
    return NULL;
}

/* Puts the party first. If it is new and there is no room, the last one is forgotten. Returns the party whose entry is gone. */
static struct known_party remember_party(struct known_parties *known, struct known_party party)
{
    const struct known_party *found = find_known_party(known, party.hash);
    if (!found && known->count < KNOWN_PARTIES) known->items[known->count++] = party;
    size_t newer_count = found ? (size_t)(found - known->items) : known->count - 1;
    struct known_party replaced = known->items[newer_count];
    memmove(known->items + 1, known->items, newer_count * sizeof party);
    known->items[0] = party;
    return replaced;
}

static int64_t *find_network_bucket(struct site_limits *limits, const char *network)
{
    uint64_t hash = hash_party(limits, network);
    struct known_party *known = find_known_party(&limits->known_networks, hash);
    return known ? &known->paid_until_us : &limits->network_paid_until_us[hash % LIMIT_BUCKETS];
}

static bool has_tries_left(int64_t paid_until_us, int64_t interval_us, int64_t now_us)
{
    int64_t burst_us = (int64_t)budget_size(BUDGET_CONSOLE_FAILED_LOGINS, 0, 1) * LOGIN_INTERVAL_US;
    return paid_until_us + interval_us <= now_us + burst_us;
}

const char *site_limits_charge_login(struct site_limits *limits, const char *network, const char *name, int64_t now_us)
{
    ASSERT(name);
    int64_t *of_network = find_network_bucket(limits, network);
    int64_t *of_name = &limits->name_paid_until_us[hash_party(limits, name) % LIMIT_BUCKETS];
    int64_t name_interval_us = LOGIN_INTERVAL_US / LOGIN_NAME_FACTOR;
    uint64_t login = hash_login(limits, network, name);
    const char *refusal = NULL;
    if (!has_tries_left(*of_network, LOGIN_INTERVAL_US, now_us))
        refusal = "too many logins from this address have failed: wait a few seconds";
    else if (*name && !find_known_party(&limits->known_logins, login) && !has_tries_left(*of_name, name_interval_us, now_us))
        refusal = "too many logins with this name have failed: wait a few seconds";
    if (refusal) {
        site_limit_reached(limits, BUDGET_CONSOLE_FAILED_LOGINS, now_us, "a login as '%s' from %s is refused: %s", name, network, refusal);
        return refusal;
    }
    *of_network = max_i64(*of_network, now_us) + LOGIN_INTERVAL_US;
    if (*name && !MUTANT("http_name_has_endless_tries")) *of_name = max_i64(*of_name, now_us) + name_interval_us;
    return NULL;
}

void site_limits_refund_login(struct site_limits *limits, const char *network, const char *name)
{
    *find_network_bucket(limits, network) -= LOGIN_INTERVAL_US;
    if (*name) limits->name_paid_until_us[hash_party(limits, name) % LIMIT_BUCKETS] -= LOGIN_INTERVAL_US / LOGIN_NAME_FACTOR;
}

void site_limits_note_good_login(struct site_limits *limits, const char *network, const char *name)
{
    struct known_party party = {hash_party(limits, network), *find_network_bucket(limits, network)};
    struct known_party replaced = remember_party(&limits->known_networks, party);
    int64_t *shared = &limits->network_paid_until_us[replaced.hash % LIMIT_BUCKETS];
    if (replaced.hash != party.hash) *shared = max_i64(*shared, replaced.paid_until_us); /* a forgotten network keeps its failures */
    (void)remember_party(&limits->known_logins, (struct known_party){.hash = hash_login(limits, network, name)});
}

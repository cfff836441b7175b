#include "controller/quorum/raft_addresses.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/reader.h"
#include "common/str.h"
#include "common/writer.h"
#include "controller/raft/raft_membership.h"

#define SNAPSHOT_MAGIC 0x534b4144u /* "SKAD", then a length u32 and the addresses */
#define CARD_FRESH_US  2000000     /* for so long a member's own word counts more than what others say of its address */
#define LOGGED_MAX     (2 * VOTERS_MAX)

struct known_member {
    struct raft_member member;
    struct raft_card card;
    int64_t heard_us;
    int64_t follows_since_us, followed_term; /* its first FOLLOW of that term to this node; 0: none */
    bool is_hearsay;                         /* the address comes from another node */
};

struct raft_addresses {
    const struct raft_node_config *config;
    const struct raft *raft;
    struct buf *applied; /* the addresses of the last applied entry that had any; NULL: none had */
    uint32_t seed_count, logged_count, known_count;
    int32_t empty_seeds[VOTERS_MAX]; /* the node that has answered there that it is in no cluster, or RAFT_NOBODY */
    struct raft_node_voter seeds[VOTERS_MAX], logged[LOGGED_MAX];
    struct known_member *known; /* grows up to RAFT_CARDS_MAX */
};

bool raft_address_set(struct raft_node_voter *address, int32_t id, struct slice host, uint32_t port)
{
    if (host.n == 0 || host.n > HOST_MAX || port == 0 || port > UINT16_MAX) return false;
    for (size_t i = 0; i < host.n; i++)
        if (host.p[i] <= ' ' || host.p[i] > '~' || host.p[i] == '"' || host.p[i] == '\\') return false;
    *address = (struct raft_node_voter){.id = id, .port = (uint16_t)port};
    memcpy(address->host, host.p, host.n);
    return true;
}

bool raft_address_equal(const struct raft_node_voter *a, const struct raft_node_voter *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

static uint32_t parse_seeds(const char *text, struct raft_node_voter seeds[static VOTERS_MAX])
{
    struct slice rest = slice_str(text), part, host;
    uint32_t count = 0;
    uint16_t port = 0;
    while (count < VOTERS_MAX && str_split(&rest, ',', &part)) {
        bool is_new = str_parse_host_port(str_trim(part), &host, &port) && raft_address_set(&seeds[count], raft_seed_id(count), host, port);
        for (uint32_t i = 0; is_new && i < count; i++) is_new = !raft_address_equal(&seeds[i], &seeds[count]);
        count += is_new;
    }
    return count;
}

uint32_t raft_count_seeds(const char *seeds)
{
    struct raft_node_voter parsed[VOTERS_MAX];
    return parse_seeds(seeds, parsed);
}

struct raft_addresses *raft_addresses_create(const struct raft_node_config *config, const struct raft *raft)
{
    struct raft_addresses *addresses = mem_alloc(sizeof *addresses);
    addresses->config = config;
    addresses->raft = raft;
    addresses->seed_count = parse_seeds(config->seeds, addresses->seeds);
    for (uint32_t i = 0; i < VOTERS_MAX; i++) addresses->empty_seeds[i] = RAFT_NOBODY;
    return addresses;
}

void raft_addresses_destroy(struct raft_addresses *addresses)
{
    buf_unref(addresses->applied);
    mem_free(addresses->known);
    mem_free(addresses);
}

/* ---- finding --------------------------------------------------------------------------------------------------------- */

static const struct raft_node_voter *address_among(const struct raft_node_voter *list, uint32_t count, int32_t id)
{
    for (uint32_t i = 0; i < count; i++)
        if (list[i].id == id) return &list[i];
    return NULL;
}

const struct raft_node_voter *raft_listed_address(const struct raft_node_config *config, int32_t id)
{
    return address_among(config->voters, config->voter_count, id);
}

static struct known_member *find_known(const struct raft_addresses *addresses, struct raft_member member)
{
    for (uint32_t i = 0; i < addresses->known_count; i++)
        if (raft_member_equal(addresses->known[i].member, member)) return &addresses->known[i];
    return NULL;
}

static const struct known_member *newest_known(const struct raft_addresses *addresses, int32_t id)
{
    const struct known_member *newest = NULL;
    for (uint32_t i = 0; i < addresses->known_count; i++) {
        const struct known_member *known = &addresses->known[i];
        if (known->member.id == id && (!newest || known->heard_us > newest->heard_us)) newest = known;
    }
    return newest;
}

/* The leader comes first: this node's log may be too old to have its directory. */
static struct raft_member member_with_id(const struct raft *raft, int32_t id)
{
    const struct raft_membership *membership = raft_membership_now(raft);
    const struct raft_member *voter = raft_voters_find(&membership->current, id);
    if (raft_known_leader(raft).id == id) return raft_known_leader(raft);
    if (!voter) voter = raft_voters_find(&membership->outgoing, id);
    return voter ? *voter : RAFT_NO_MEMBER;
}

const struct raft_node_voter *raft_addresses_find(const struct raft_addresses *addresses, int32_t id)
{
    const struct raft_node_config *config = addresses->config;
    const struct raft_node_voter *found = raft_listed_address(config, id);
    if (found || id == RAFT_NOBODY) return found;
    if (raft_is_seed_id(id)) return address_among(addresses->seeds, addresses->seed_count, id);
    if (id == config->node_id) return config->advertised.port ? &config->advertised : NULL;
    struct raft_member member = member_with_id(addresses->raft, id);
    const struct known_member *newest = newest_known(addresses, id), *known = find_known(addresses, member);
    bool is_replaced = raft_is_leader(addresses->raft) && newest && newest->followed_term == raft_term(addresses->raft) &&
                       newest->heard_us - max_i64(newest->follows_since_us, known ? known->heard_us : INT64_MIN) > CARD_FRESH_US;
    if (member.id == RAFT_NOBODY || is_replaced) known = newest;
    if (!known && (found = address_among(addresses->logged, addresses->logged_count, id)) != NULL) return found;
    if (!known) known = newest;
    return known ? &known->card.address : NULL;
}

/* A controller that has founded its cluster alone may reach itself at an address that is of no use to others. */
static const struct raft_node_voter *address_for_others(const struct raft_addresses *addresses, int32_t id)
{
    const struct raft_node_config *config = addresses->config;
    return id == config->node_id && config->advertised.port ? &config->advertised : raft_addresses_find(addresses, id);
}

/* ---- cards ----------------------------------------------------------------------------------------------------------- */

const struct raft_card *raft_addresses_card(const struct raft_addresses *addresses, struct raft_member member)
{
    const struct known_member *known = find_known(addresses, member);
    return known && known->card.level > 0 ? &known->card : NULL;
}

void raft_addresses_own_card(const struct raft_addresses *addresses, const struct raft_message *message, struct raft_card *card)
{
    const struct raft_node_config *config = addresses->config;
    const struct raft_node_voter *own = address_for_others(addresses, config->node_id);
    const struct raft_node_voter *leader =
        message->type == RAFT_PROBE_ANSWER ? address_for_others(addresses, message->probe.leader.id) : NULL;
    *card = (struct raft_card){.level = config->level, .wants_vote = config->wants_vote, .formatted_id = config->formatted_id};
    card->level_min = config->level_min;
    card->agrees_to_upgrade = config->agrees_to_upgrade;
    card->is_founding = config->is_founding;
    if (config->meeting) card->meeting_path = config->meeting->path;
    if (own) card->address = *own;
    if (leader) card->leader = *leader;
}

static struct known_member *note_member(struct raft_addresses *addresses, struct raft_member member, int64_t now_us)
{
    struct known_member *known = find_known(addresses, member);
    if (!known) {
        if (addresses->known_count < RAFT_CARDS_MAX) {
            addresses->known = mem_realloc(addresses->known, addresses->known_count + 1, sizeof *addresses->known);
            addresses->known[addresses->known_count++].heard_us = INT64_MIN;
        }
        known = addresses->known;
        for (uint32_t i = 1; i < addresses->known_count; i++)
            if (addresses->known[i].heard_us < known->heard_us) known = &addresses->known[i];
        *known = (struct known_member){.member = member};
    }
    known->heard_us = now_us;
    return known;
}

static bool has_fresh_card(const struct known_member *known, int64_t now_us)
{
    return known && !known->is_hearsay && now_us - known->heard_us < CARD_FRESH_US;
}

void raft_addresses_move(struct raft_addresses *addresses, struct raft_member member, const struct raft_node_voter *to, int64_t now_us)
{
    struct known_member *known = note_member(addresses, member, now_us);
    known->card.address = *to;
    known->card.address.id = member.id;
    known->is_hearsay = true;
}

void raft_addresses_hear(struct raft_addresses *addresses, const struct raft_message *message, const struct raft_card *card,
                         int32_t asked_id, int64_t now_us)
{
    struct known_member *known = card->address.port ? note_member(addresses, message->from, now_us) : find_known(addresses, message->from);
    if (known && card->address.port) {
        known->card = *card;
        known->is_hearsay = false;
    } else if (known) {
        known->card.level = 0; /* it was started again with an older version, or as a broker */
    }
    if (known && message->type == RAFT_FOLLOW && known->followed_term != message->term) {
        known->followed_term = message->term;
        known->follows_since_us = now_us;
    }
    if (message->type != RAFT_PROBE_ANSWER) return;
    if (card->leader.port && !has_fresh_card(find_known(addresses, message->probe.leader), now_us))
        raft_addresses_move(addresses, message->probe.leader, &card->leader, now_us);
    const struct raft_node_voter *seed = address_among(addresses->seeds, addresses->seed_count, asked_id);
    if (!seed) return;
    bool is_namesake =
        message->from.id == addresses->config->node_id && !raft_address_equal(&card->address, &addresses->config->advertised);
    addresses->empty_seeds[seed - addresses->seeds] = message->probe.is_born || is_namesake ? RAFT_NOBODY : message->from.id;
    if (!card->address.port) raft_addresses_move(addresses, message->from, seed, now_us); /* its version sends no card */
}

bool raft_addresses_is_repeated_seed(const struct raft_addresses *addresses, int32_t id)
{
    const struct raft_node_voter *seed = address_among(addresses->seeds, addresses->seed_count, id);
    int32_t node_id = seed ? addresses->empty_seeds[seed - addresses->seeds] : RAFT_NOBODY;
    uint32_t count = 0;
    for (uint32_t i = 0; i < addresses->seed_count; i++) count += addresses->empty_seeds[i] == node_id;
    return node_id != RAFT_NOBODY && count > 1;
}

bool raft_addresses_of_empty_seeds(const struct raft_addresses *addresses, struct raft_voters *ids)
{
    ids->count = 0;
    for (uint32_t i = 0; i < addresses->seed_count; i++) {
        int32_t id = addresses->empty_seeds[i];
        if (id == RAFT_NOBODY && MUTANT("founded_without_all_seeds")) continue;
        /* Two nodes with one id would each take the other for itself, and found a cluster. */
        if (id == RAFT_NOBODY || raft_voters_find(ids, id)) return false;
        raft_voters_put(ids, (struct raft_member){.id = id});
    }
    return ids->count > 0 && !addresses->config->only_joins;
}

/* ---- in the log: for each voter its id i32, port u16, length of the host u8, and the host ---------------------------- */

static void write_address(struct writer *w, const struct raft_node_voter *address)
{
    if (!address || address->port == 0) return;
    writer_i32(w, address->id);
    writer_u16(w, address->port);
    writer_u8(w, (uint8_t)strlen(address->host));
    writer_bytes(w, slice_str(address->host));
}

struct buf *raft_addresses_encode(const struct raft_addresses *addresses, const struct raft_voters *wanted)
{
    const struct raft_voters *voters = &raft_membership_now(addresses->raft)->current;
    struct writer w;
    writer_init(&w, 256);
    for (uint32_t i = 0; i < voters->count; i++) write_address(&w, address_for_others(addresses, voters->voters[i].id));
    for (uint32_t i = 0; i < wanted->count; i++)
        if (!raft_voters_find(voters, wanted->voters[i].id)) write_address(&w, address_for_others(addresses, wanted->voters[i].id));
    return writer_take(&w);
}

bool raft_addresses_are_logged(const struct raft_addresses *addresses)
{
    const struct raft_voters *voters = &raft_membership_now(addresses->raft)->current;
    for (uint32_t i = 0; i < voters->count; i++) {
        int32_t id = voters->voters[i].id;
        const struct raft_node_voter *now = raft_addresses_find(addresses, id);
        const struct raft_node_voter *logged = address_among(addresses->logged, addresses->logged_count, id);
        if (now && !raft_listed_address(addresses->config, id) && (!logged || !raft_address_equal(now, logged))) return false;
    }
    return true;
}

static struct slice addresses_of_entry(const struct raft_entry *entry)
{
    return entry->type == RAFT_ENTRY_VOTERS ? raft_membership_addresses(buf_slice(entry->bytes)) : SLICE_NULL;
}

void raft_addresses_read_log(struct raft_addresses *addresses, int64_t applied_index, int64_t now_us)
{
    struct slice bytes = SLICE_NULL;
    for (int64_t index = raft_last_index(addresses->raft); index > applied_index && bytes.n == 0; index--)
        bytes = addresses_of_entry(raft_entry_at(addresses->raft, index));
    if (bytes.n == 0 && addresses->applied) bytes = buf_slice(addresses->applied);
    addresses->logged_count = 0;
    if (bytes.n == 0 || MUTANT("addresses_not_logged")) return;
    for (struct reader r = reader_make(bytes); r.left > 0 && addresses->logged_count < LOGGED_MAX; addresses->logged_count++) {
        struct raft_node_voter *address = &addresses->logged[addresses->logged_count];
        int32_t id = reader_i32(&r);
        uint16_t port = reader_u16(&r);
        struct slice host = reader_bytes(&r, reader_u8(&r));
        if (!reader_ok(&r) || !raft_address_set(address, id, host, port)) return;
        /* Followers rarely hear each other, so the card of one that has moved can be old. */
        struct known_member *known = find_known(addresses, member_with_id(addresses->raft, id));
        if (known && now_us - known->heard_us >= CARD_FRESH_US) known->card.address = *address;
    }
}

static void keep_applied_addresses(struct raft_addresses *addresses, struct slice bytes)
{
    buf_unref(addresses->applied);
    addresses->applied = bytes.n ? buf_copy(bytes) : NULL;
}

void raft_addresses_on_applied(struct raft_addresses *addresses, const struct raft_entry *entry)
{
    struct slice bytes = addresses_of_entry(entry);
    if (bytes.n > 0) keep_applied_addresses(addresses, bytes);
}

/* ---- in a snapshot --------------------------------------------------------------------------------------------------- */

static struct buf *join_addresses_and_state(struct slice addresses, struct slice state)
{
    struct writer w;
    writer_init(&w, 8 + addresses.n + state.n);
    writer_u32(&w, SNAPSHOT_MAGIC);
    writer_u32(&w, (uint32_t)addresses.n);
    writer_bytes(&w, addresses);
    writer_bytes(&w, state);
    return writer_take(&w);
}

struct buf *raft_addresses_put_before(const struct raft_addresses *addresses, struct buf *state)
{
    if (!addresses->applied) return state;
    struct buf *joined = join_addresses_and_state(buf_slice(addresses->applied), buf_slice(state));
    buf_unref(state);
    return joined;
}

struct buf *raft_addresses_put_given(const struct raft_node_voter *given, uint32_t count, struct slice state)
{
    LOCAL_WRITER(w, 256);
    for (uint32_t i = 0; i < count; i++) write_address(&w, &given[i]);
    return writer_size(&w) ? join_addresses_and_state(writer_slice(&w), state) : buf_copy(state);
}

struct slice raft_addresses_take_from(struct raft_addresses *addresses, struct slice snapshot)
{
    struct reader r = reader_make(snapshot);
    struct slice bytes = reader_u32(&r) == SNAPSHOT_MAGIC ? reader_bytes(&r, reader_u32(&r)) : SLICE_NULL;
    keep_applied_addresses(addresses, bytes);
    return bytes.n > 0 ? reader_bytes(&r, r.left) : snapshot;
}

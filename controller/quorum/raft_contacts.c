#include "controller/quorum/raft_contacts.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/reader.h"
#include "controller/raft/raft_membership.h"
#include "proto/net/channel.h"

#include <inttypes.h>
#include <stdio.h>

#define FIRST_LINE_US      5000000   /* nodes that are started together find each other sooner */
#define LINE_INTERVAL_MAX  300000000 /* rare enough for a log, often enough for a person who has just come to look */
#define QUESTION_US        1000000   /* so long before a line: asks what listens at a port that closes our connections */
#define FRESH_US           10000000  /* a controller that was not asked for longer is "unknown": a follower asks its leader only */
#define QUESTION_FRAME_MAX 65536
#define API_VERSIONS       18
#define API_PRODUCE        0
#define LINE_ROOM          (LOG_LINE_MAX - 200) /* for what stands before the list */
#define DESCRIPTION_MAX    (HOST_MAX + RAFT_CONTROLLER_TEXT_MAX + 40)

/* One of the other controllers. */
struct contact {
    struct raft_contacts *contacts;
    struct raft_node_voter address;
    enum raft_controller_state state;
    int64_t at_us;      /* when it said so */
    bool is_closing;    /* it took the last connection and closed it */
    bool takes_clients; /* ... because that port is for clients */
    char text[RAFT_CONTROLLER_TEXT_MAX];
    struct channel *channel; /* of the question under way, or NULL */
    struct channel_call call;
};

struct raft_contacts {
    struct env *env;
    const struct raft_node_config *config;
    struct raft_voters listed; /* ids only, sorted */
    const struct raft_addresses *addresses;
    int32_t leader_id;
    int64_t lost_us;     /* since when no leader is known */
    int64_t interval_us; /* between the last line and the next */
    int64_t line_us;     /* when the next one is due */
    uint64_t refused_logins; /* the config's count at the last line, or when the leader was lost */
    bool is_waiting;     /* for a leader: log lines come */
    bool has_asked;      /* has asked what listens there, for the next line */
    bool has_complained;
    bool is_unborn; /* this node and the last one that answered */
    bool has_told_stranger;
    struct env_timer timer;
    size_t count;
    struct contact items[VOTERS_MAX];
};

void raft_voter_ids_text(const struct raft_voters *voters, char *text, size_t size)
{
    size_t used = 0;
    text[0] = 0;
    for (uint32_t i = 0; i < voters->count && used < size; i++)
        used += (size_t)snprintf(text + used, size - used, "%s%d", i ? ", " : "", voters->voters[i].id);
}

/* ---- what they say --------------------------------------------------------------------------------------------------- */

static void end_question(struct contact *contact);

/* Adds a controller that is asked for the first time. If there is no room, it replaces the one that was not asked for longest. */
static struct contact *find_contact(struct raft_contacts *contacts, int32_t node_id)
{
    const struct raft_node_voter *address = raft_addresses_find(contacts->addresses, node_id);
    struct contact *contact = NULL, *oldest = contacts->items;
    if (!address) return NULL;
    for (size_t i = 0; i < contacts->count; i++) {
        if (contacts->items[i].address.id == node_id) contact = &contacts->items[i];
        if (contacts->items[i].at_us < oldest->at_us) oldest = &contacts->items[i];
    }
    if (contact && raft_address_equal(&contact->address, address)) return contact;
    if (!contact) contact = contacts->count < VOTERS_MAX ? &contacts->items[contacts->count++] : oldest;
    end_question(contact);
    *contact = (struct contact){.contacts = contacts, .address = *address};
    return contact;
}

static void note_contact_answer(struct contact *contact, enum raft_controller_state state)
{
    contact->state = state;
    contact->at_us = env_now_us(contact->contacts->env);
    contact->text[0] = 0;
}

static const char *describe_failure(const struct contact *contact, enum err err)
{
    if (contact->takes_clients)
        return "that port is a Kafka listener for clients, not a controller's: name the port of its controller listener";
    if (err == ERR_REFUSED) return "nothing listens there: the connection is refused";
    if (err == ERR_UNRESOLVED) return "the host name is not known";
    if (err == ERR_TIMEOUT) return "no answer";
    if (err == ERR_RESET) return "it closes the connection";
    if (err == ERR_CORRUPT) return "what answers there is no controller";
    return err_text(err);
}

void raft_contacts_failed(struct raft_contacts *contacts, int32_t node_id, enum err err)
{
    struct contact *contact = find_contact(contacts, node_id);
    if (!contact || err == ERR_WRONG_PEER) return; /* the text about the peer's last answer says more */
    contact->is_closing = err == ERR_RESET;
    if (!contact->is_closing) contact->takes_clients = false;
    note_contact_answer(contact, RAFT_CONTROLLER_FAILS);
    (void)snprintf(contact->text, sizeof contact->text, "%s", describe_failure(contact, err));
}

static bool has_same_ids(const struct raft_voters *a, const struct raft_voters *b)
{
    if (a->count != b->count) return false;
    for (uint32_t i = 0; i < a->count; i++)
        if (a->voters[i].id != b->voters[i].id) return false;
    return true;
}

/* Writes down why no cluster can form with this answer. */
static void note_probe_answer(struct contact *contact, const struct raft_message *answer, bool is_unborn)
{
    const struct raft_contacts *contacts = contact->contacts;
    char theirs[100], ours[100];
    if (answer->probe.is_born && answer->probe.leader.id != RAFT_NOBODY) return;
    if (answer->probe.is_born) {
        /* If that stays so, a majority of its cluster's disks is lost, and nobody can tell what was committed on them
         * (controller/raft/DESIGN.md). */
        (void)snprintf(
            contact->text, sizeof contact->text, "%s",
            is_unborn ? "its cluster has no leader, and counts another directory in this node's place: start the other controllers, with "
                        "their directories; if those are permanently lost, run `skiff recover` there"
                      : "it knows no leader either");
        return;
    }
    (void)snprintf(contact->text, sizeof contact->text, "it is in no cluster yet and waits for the others");
    if (raft_is_seed_id(contact->address.id))
        (void)snprintf(contact->text, sizeof contact->text, "node %d, which is in no cluster yet", answer->from.id);
    if (answer->probe.voters.count == 0 || contacts->listed.count == 0 || has_same_ids(&answer->probe.voters, &contacts->listed)) return;
    raft_voter_ids_text(&answer->probe.voters, theirs, sizeof theirs);
    raft_voter_ids_text(&contacts->listed, ours, sizeof ours);
    contact->state = RAFT_CONTROLLER_FAILS;
    (void)snprintf(contact->text, sizeof contact->text, "its %s names %s, this node's %s: make them the same",
                   raft_controllers_setting(contacts->config), theirs, ours);
}

static void note_stranger(struct contact *contact, struct uuid theirs, struct uuid ours)
{
    char their_text[UUID_TEXT_SIZE], our_text[UUID_TEXT_SIZE];
    uuid_text(theirs, their_text);
    uuid_text(ours, our_text);
    contact->state = RAFT_CONTROLLER_FAILS;
    (void)snprintf(contact->text, sizeof contact->text, "it belongs to cluster %s, this node's data to cluster %s", their_text, our_text);
    if (contact->contacts->has_told_stranger) return;
    contact->contacts->has_told_stranger = true;
    log_line(env_logger(contact->contacts->env), LOG_ERROR, "raft", "the controller at %s:%u: %s: check %s and the log directories",
             contact->address.host, contact->address.port, contact->text, raft_controllers_setting(contact->contacts->config));
}

bool raft_contacts_answered(struct raft_contacts *contacts, int32_t node_id, const struct raft_message *answer, struct uuid own_cluster,
                            bool is_unborn)
{
    struct contact *contact = find_contact(contacts, node_id);
    if (!contact) return false;
    if (!answer) {
        raft_contacts_failed(contacts, node_id, ERR_CORRUPT);
        return false;
    }
    contact->is_closing = contact->takes_clients = false;
    contacts->is_unborn = is_unborn && uuid_is_zero(answer->cluster_id);
    note_contact_answer(contact, RAFT_CONTROLLER_ANSWERS);
    bool is_stranger = !uuid_is_zero(own_cluster) && !uuid_is_zero(answer->cluster_id) && !uuid_equal(own_cluster, answer->cluster_id);
    if (answer->from.id != node_id && !raft_is_seed_id(node_id)) {
        contact->state = RAFT_CONTROLLER_FAILS;
        (void)snprintf(contact->text, sizeof contact->text, "node %d answers there: each needs its own node.id and address",
                       answer->from.id);
    } else if (is_stranger) {
        note_stranger(contact, answer->cluster_id, own_cluster);
    } else if (answer->type == RAFT_PROBE_ANSWER) {
        note_probe_answer(contact, answer, is_unborn);
    }
    return is_stranger;
}

void raft_contacts_other_generation(struct raft_contacts *contacts, int32_t node_id, uint32_t theirs, uint32_t ours)
{
    struct contact *contact = find_contact(contacts, node_id);
    if (!contact) return;
    note_contact_answer(contact, RAFT_CONTROLLER_FAILS);
    (void)snprintf(contact->text, sizeof contact->text, "it is of generation %u of the quorum, this node of %u: %s", theirs, ours,
                   theirs == ours ? "`skiff recover` was run on two nodes; run it once more on the one whose metadata shall count. After "
                                    "`skiff adopt`, see docs/operate/migrate.md"
                                  : "its version is older than `skiff recover`: upgrade it");
}

void raft_contacts_set_listed(struct raft_contacts *contacts, const struct raft_voters *listed) { contacts->listed = *listed; }

/* ---- what listens at a port that closes our connections? ------------------------------------------------------------- */

/* ApiVersions 0: error code, then a list of (key, least, greatest version). Only a listener for clients takes Produce. */
static bool lists_produce(struct slice body)
{
    struct reader r = reader_make(body);
    (void)reader_u16(&r);
    uint32_t count = reader_u32(&r);
    for (uint32_t i = 0; i < count && reader_ok(&r); i++) {
        uint16_t key = reader_u16(&r);
        (void)reader_u32(&r);
        if (reader_ok(&r) && key == API_PRODUCE) return true;
    }
    return false;
}

static void end_question(struct contact *contact)
{
    if (contact->channel) channel_close(contact->channel);
    contact->channel = NULL;
}

static void on_question_closed(void *user, struct channel *, enum err, int64_t) { ((struct contact *)user)->channel = NULL; }

static void on_question_answered(struct channel_call *call, enum err err, struct buf *, struct slice body, int64_t)
{
    struct contact *contact = CONTAINER_OF(call, struct contact, call);
    if (err != ERR_OK && err != ERR_TIMEOUT) return; /* on_question_closed() follows */
    if (err == ERR_OK && contact->is_closing && lists_produce(body)) {
        contact->takes_clients = true;
        raft_contacts_failed(contact->contacts, contact->address.id, ERR_RESET);
    }
    end_question(contact);
}

static void ask_what_listens(struct contact *contact)
{
    struct channel_handler handler = {.on_closed = on_question_closed, .user = contact};
    contact->channel = channel_open(contact->contacts->env, contact->contacts->config->dialer, contact->address.host, contact->address.port,
                                    "controller", QUESTION_US, QUESTION_FRAME_MAX, &handler);
    contact->call = (struct channel_call){.api_key = API_VERSIONS, .done = on_question_answered};
    channel_send(contact->channel, &contact->call, NULL, 0, QUESTION_US);
}

/* ---- the lines ------------------------------------------------------------------------------------------------------- */

static bool is_contact_fresh(const struct contact *contact)
{
    return contact->state != RAFT_CONTROLLER_UNKNOWN && env_now_us(contact->contacts->env) - contact->at_us < FRESH_US;
}

/* Leaves out a former voter that is no longer asked, and a seed whose node is known by its id. */
static bool is_worth_naming(const struct contact *contact)
{
    const struct raft_contacts *contacts = contact->contacts;
    for (size_t i = 0; raft_is_seed_id(contact->address.id) && i < contacts->count; i++) {
        const struct contact *other = &contacts->items[i];
        if (other->address.id >= 0 && is_contact_fresh(other) && raft_address_equal(&other->address, &contact->address)) return false;
    }
    return is_contact_fresh(contact) || raft_listed_address(contacts->config, contact->address.id);
}

static void describe_contact(const struct contact *contact, char text[static DESCRIPTION_MAX])
{
    const char *what = is_contact_fresh(contact) ? contact->text : "not asked yet";
    char who[32] = "bootstrap server";
    if (contact->contacts->config->meeting) (void)snprintf(who, sizeof who, "zookeeper.connect");
    if (contact->address.id >= 0) (void)snprintf(who, sizeof who, "controller %d at", contact->address.id);
    (void)snprintf(text, DESCRIPTION_MAX, "%s %s:%u: %s", who, contact->address.host, contact->address.port, *what ? what : "it answers");
}

/* Returns how many there were since the last call. */
static uint64_t take_refused_logins(struct raft_contacts *contacts)
{
    uint64_t before = contacts->refused_logins;
    if (contacts->config->refused_logins) contacts->refused_logins = *contacts->config->refused_logins;
    return contacts->refused_logins - before;
}

/* Names as many controllers in a line as fit. */
static void complain(struct raft_contacts *contacts, int64_t now_us)
{
    char all[LOG_LINE_MAX] = "", one[DESCRIPTION_MAX];
    size_t used = 0;
    for (size_t i = 0; i < contacts->count; i++) {
        describe_contact(&contacts->items[i], one);
        if (is_worth_naming(&contacts->items[i])) used += (size_t)snprintf(all + used, sizeof all - used, "%s%s", used ? "; " : "", one);
        bool is_full = i + 1 == contacts->count || used + DESCRIPTION_MAX > LINE_ROOM;
        if (!is_full || used == 0) continue;
        log_line(env_logger(contacts->env), LOG_WARN, "raft", "no leader of the controllers is known for %" PRId64 " s: %s",
                 (now_us - contacts->lost_us) / 1000000, all);
        contacts->has_complained = true;
        used = 0;
    }
    uint64_t refused = take_refused_logins(contacts);
    if (refused > 0)
        log_line(env_logger(contacts->env), LOG_WARN, "raft",
                 "this controller has refused %" PRIu64 " login(s) meanwhile, and a leader must log in to reach it. If the nodes' password "
                 "has changed, go back to the old one, and change it through a second user (docs/operate/migrate.md)",
                 refused);
    if (contacts->config->seeds && !contacts->config->meeting && contacts->is_unborn)
        log_line(env_logger(contacts->env), LOG_WARN, "raft",
                 "a new cluster begins when all of controller.quorum.bootstrap.servers run, each with that same list and a node.id of its "
                 "own; to begin with one controller, name only that one");
}

static void on_contact_timer(struct env_timer *timer, int64_t now_us)
{
    struct raft_contacts *contacts = CONTAINER_OF(timer, struct raft_contacts, timer);
    if (!contacts->has_asked) {
        contacts->has_asked = true;
        for (size_t i = 0; i < contacts->count; i++)
            if (contacts->items[i].is_closing && !contacts->items[i].channel) ask_what_listens(&contacts->items[i]);
        env_timer_set(contacts->env, timer, contacts->line_us);
        return;
    }
    complain(contacts, now_us);
    contacts->interval_us = min_i64(2 * contacts->interval_us, LINE_INTERVAL_MAX);
    contacts->line_us = now_us + contacts->interval_us;
    contacts->has_asked = false;
    env_timer_set(contacts->env, timer, contacts->line_us - QUESTION_US);
}

static void begin_waiting(struct raft_contacts *contacts)
{
    contacts->is_waiting = true;
    (void)take_refused_logins(contacts);
    contacts->lost_us = env_now_us(contacts->env);
    contacts->interval_us = FIRST_LINE_US;
    contacts->line_us = contacts->lost_us + FIRST_LINE_US;
    contacts->has_asked = false;
    env_timer_set(contacts->env, &contacts->timer, contacts->line_us - QUESTION_US);
}

static void end_waiting(struct raft_contacts *contacts)
{
    contacts->is_waiting = false;
    env_timer_clear(contacts->env, &contacts->timer);
    for (size_t i = 0; i < contacts->count; i++) end_question(&contacts->items[i]);
    if (contacts->has_complained)
        log_line(env_logger(contacts->env), LOG_INFO, "raft", "the controllers have a leader: node %d, after %" PRId64 " s",
                 contacts->leader_id, (env_now_us(contacts->env) - contacts->lost_us) / 1000000);
    contacts->has_complained = false;
}

void raft_contacts_leader(struct raft_contacts *contacts, int32_t leader_id)
{
    contacts->leader_id = leader_id;
    if (leader_id == RAFT_NOBODY && !contacts->is_waiting) begin_waiting(contacts);
    if (leader_id != RAFT_NOBODY && contacts->is_waiting) end_waiting(contacts);
}

void raft_contacts_stop_waiting(struct raft_contacts *contacts) { env_timer_clear(contacts->env, &contacts->timer); }

void raft_contacts_view(const struct raft_contacts *contacts, struct raft_quorum_view *view)
{
    *view = (struct raft_quorum_view){.leader_id = contacts->leader_id};
    for (size_t i = 0; i < contacts->count; i++) {
        const struct contact *contact = &contacts->items[i];
        if (!is_worth_naming(contact)) continue;
        struct raft_controller_view *controller = &view->controllers[view->count++];
        *controller = (struct raft_controller_view){.id = max_i32(contact->address.id, RAFT_NOBODY), .port = contact->address.port};
        (void)snprintf(controller->host, sizeof controller->host, "%s", contact->address.host);
        if (!is_contact_fresh(contact)) continue;
        controller->state = contact->state;
        (void)snprintf(controller->text, sizeof controller->text, "%s", contact->text);
    }
}

/* ---- life ------------------------------------------------------------------------------------------------------------ */

struct raft_contacts *raft_contacts_create(struct env *env, const struct raft_node_config *config, const struct raft_addresses *addresses)
{
    struct raft_contacts *contacts = mem_alloc(sizeof *contacts);
    contacts->env = env;
    contacts->config = config;
    contacts->addresses = addresses;
    contacts->leader_id = RAFT_NOBODY;
    env_timer_init(&contacts->timer, on_contact_timer);
    for (uint32_t i = 0; i < config->voter_count; i++) {
        raft_voters_put(&contacts->listed, (struct raft_member){.id = config->voters[i].id});
        if (config->voters[i].id == config->node_id) continue;
        struct contact *contact = &contacts->items[contacts->count++];
        contact->contacts = contacts;
        contact->address = config->voters[i];
    }
    return contacts;
}

void raft_contacts_destroy(struct raft_contacts *contacts)
{
    env_timer_clear(contacts->env, &contacts->timer);
    for (size_t i = 0; i < contacts->count; i++) end_question(&contacts->items[i]);
    mem_free(contacts);
}

/* `skiff quorum`: shows the voters, adds and removes them, with Kafka's own requests (docs/operate/scaling.md). */
#include "broker/cli/admin/listing.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/client/admin.h"
#include "common/checked.h"
#include "common/mutant.h"

#define QUESTION_TIMEOUT_MS 15000

static const struct cli_verb QUORUM_VERBS[] = {
    {"quorum status", "", "-b localhost:9092", NULL},
    {"quorum add", "NODE...", "1 2", NULL},
    {"quorum remove", "NODE...", "2", NULL},
};

struct quorum {
    struct client *client;
    int32_t broker; /* the one that has answered */
    const struct describe_quorum_response *answer;
    const struct describe_quorum_response_partitions *log;
};

static bool load_quorum(struct quorum *quorum)
{
    size_t count = 0;
    const struct client_node *brokers = client_nodes(quorum->client, &count);
    for (size_t i = 0; i < count; i++) {
        struct describe_quorum_response *answer;
        if (admin_describe_quorum(quorum->client, brokers[i].id, &answer)) continue;
        *quorum = (struct quorum){quorum->client, brokers[i].id, answer, answer->topics[0].partitions};
        return true;
    }
    client_complain(quorum->client,
                    "no broker reaches an active controller: the log of each node names the controllers that do not answer");
    return false;
}

/* The one that was heard last: a node whose disk was just replaced is listed twice. */
static const struct describe_quorum_response_replica_state *find_quorum_member(const struct describe_quorum_response_replica_state *members,
                                                                               int32_t count, int32_t id)
{
    const struct describe_quorum_response_replica_state *found = NULL;
    for (int32_t i = 0; i < count; i++)
        if (members[i].replica_id == id && (!found || members[i].last_fetch_timestamp > found->last_fetch_timestamp)) found = &members[i];
    return found;
}

static const struct describe_quorum_response_replica_state *find_quorum_voter(const struct quorum *quorum, int32_t id)
{
    return find_quorum_member(quorum->log->current_voters, quorum->log->current_voters_count, id);
}

/* NULL: the node is no controller. */
static const struct describe_quorum_response_listeners *find_quorum_listener(const struct quorum *quorum, int32_t id)
{
    for (int32_t i = 0; i < quorum->answer->nodes_count; i++)
        if (quorum->answer->nodes[i].node_id == id && quorum->answer->nodes[i].listeners_count > 0)
            return quorum->answer->nodes[i].listeners;
    return NULL;
}

/* ---- status ---------------------------------------------------------------------------------------------------------- */

/* The voters come first. */
static void list_quorum_member(struct listing *listing, const struct quorum *quorum, int32_t place)
{
    const struct describe_quorum_response_partitions *log = quorum->log;
    bool is_voter = place < log->current_voters_count;
    const struct describe_quorum_response_replica_state *member =
        is_voter ? &log->current_voters[place] : &log->observers[place - log->current_voters_count];
    const struct describe_quorum_response_replica_state *leader = find_quorum_voter(quorum, log->leader_id);
    const struct describe_quorum_response_listeners *listener = find_quorum_listener(quorum, member->replica_id);
    struct arena *arena = client_arena(quorum->client);
    bool was_heard = leader && member->last_fetch_timestamp >= 0;
    listing_number(listing, member->replica_id);
    listing_text(listing, slice_str(member == leader ? "leader" : is_voter ? "voter" : listener ? "learner" : "broker"));
    listing_text(listing, listener ? arena_printf(arena, "%.*s:%u", SLICE_ARG(listener->host), listener->port) : SLICE_NULL);
    listing_text(listing, slice_str(id_text_of(arena, member->replica_directory_id)));
    listing_number(listing, was_heard ? leader->log_end_offset - member->log_end_offset : -1);
    listing_number(listing, was_heard ? max_i64(leader->last_fetch_timestamp - member->last_fetch_timestamp, 0) : -1);
}

static void begin_quorum_object(struct json *json, const struct describe_quorum_response_partitions *log)
{
    json_begin_object(json, NULL);
    json_put_number(json, "leader", log->leader_id);
    json_put_number(json, "term", log->leader_epoch);
    json_put_number(json, "committed", log->high_watermark - 1);
    json_begin_array(json, "voters");
    for (int32_t i = 0; i < log->current_voters_count; i++) json_put_number(json, NULL, log->current_voters[i].replica_id);
    json_end(json);
    json_begin_array(json, "nodes");
}

static void print_quorum(struct tool *tool, const struct quorum *quorum)
{
    struct listing listing;
    int32_t voters = quorum->log->current_voters_count;
    if (tool->is_json) begin_quorum_object(&tool->json, quorum->log);
    listing_begin(&listing, tool, "id,role,address,directory_id:DIRECTORY,lag,silent_ms");
    for (int32_t i = 0; i < voters + quorum->log->observers_count; i++) list_quorum_member(&listing, quorum, i);
    listing_end(&listing, NULL);
    while (tool->json.depth) json_end(&tool->json);
    tool_print(tool, "The quorum needs %d of %d voters.%s\n", voters / 2 + 1, voters,
               voters == 2 ? " Each of them can stop the cluster: add a third." : "");
}

/* ---- add and remove -------------------------------------------------------------------------------------------------- */

static enum kafka_error ask_to_add_voter(const struct quorum *quorum, int32_t id)
{
    const struct describe_quorum_response_replica_state *learner =
        find_quorum_member(quorum->log->observers, quorum->log->observers_count, id);
    const struct describe_quorum_response_listeners *listener = find_quorum_listener(quorum, id);
    if (!learner)
        return client_judge(quorum->client, KAFKA_REQUEST_TIMED_OUT, SLICE_LITERAL("it does not follow the metadata log: start it first"));
    if (!listener)
        return client_judge(quorum->client, KAFKA_INVALID_REQUEST,
                            SLICE_LITERAL("it is only a broker: add controller to its process.roles"));
    struct add_raft_voter_request_listeners address = {.name = listener->name, .host = listener->host, .port = listener->port};
    return admin_add_voter(quorum->client, quorum->broker, id, learner->replica_directory_id, &address, 1);
}

static enum kafka_error ask_to_remove_voter(const struct quorum *quorum, const struct describe_quorum_response_replica_state *voter)
{
    return admin_remove_voter(quorum->client, quorum->broker, voter->replica_id, voter->replica_directory_id);
}

/* Where the log of a leader ended when it first showed the wanted voters. */
struct quorum_sighting {
    int32_t term; /* 0: it has not */
    int64_t log_end;
};

/* DescribeQuorum shows a change as soon as the leader has appended it. Until it is committed, the next leader can undo it. */
static enum kafka_error check_voters_committed(const struct quorum *quorum, struct quorum_sighting *first)
{
    const struct describe_quorum_response_replica_state *leader = find_quorum_voter(quorum, quorum->log->leader_id);
    if (leader && first->term != quorum->log->leader_epoch)
        *first = (struct quorum_sighting){quorum->log->leader_epoch, leader->log_end_offset};
    if ((leader && quorum->log->high_watermark >= first->log_end) || MUTANT("uncommitted_vote_is_reported")) return KAFKA_NONE;
    return client_judge(quorum->client, KAFKA_REQUEST_TIMED_OUT,
                        SLICE_LITERAL("the change is not committed: start the voters that `skiff quorum status` shows as silent"));
}

/* Succeeds if the node is as wanted in the end, whoever made it so: an answer can be lost with the active controller. */
static bool set_vote(struct quorum *quorum, int32_t id, bool is_wanted)
{
    int64_t began_us = client_now_us(quorum->client);
    struct quorum_sighting first = {0};
    while (load_quorum(quorum)) {
        const struct describe_quorum_response_replica_state *voter = find_quorum_voter(quorum, id);
        enum kafka_error error;
        if ((voter != NULL) == is_wanted)
            error = check_voters_committed(quorum, &first);
        else if (voter)
            error = ask_to_remove_voter(quorum, voter);
        else
            error = ask_to_add_voter(quorum, id);
        if (error == KAFKA_NONE) return true;
        bool may_pass = client_failure(quorum->client) || error == KAFKA_REQUEST_TIMED_OUT || error == KAFKA_DUPLICATE_VOTER ||
                        error == KAFKA_VOTER_NOT_FOUND;
        if (!may_pass || !client_may_try_again(quorum->client, began_us)) break;
    }
    return false;
}

static bool change_and_print_quorum(struct tool *tool, struct quorum *quorum, struct ids nodes)
{
    const struct cli_command *command = &tool->command;
    bool is_add = cli_has(command, "add");
    if (cli_has(command, "remove") && !confirm(command, quorum->client, "take the vote from node %s", ids_text(tool->arena, nodes)))
        return false;
    for (int32_t i = 0; i < nodes.count; i++)
        if (!set_vote(quorum, nodes.at[i], is_add))
            return TOOL_FAIL(tool, "cannot %s node %d: %s", is_add ? "add" : "remove", nodes.at[i], client_reason(quorum->client));
    if (!load_quorum(quorum)) return !cli_refused(command, client_refusal(quorum->client));
    print_quorum(tool, quorum);
    return true;
}

static bool run_quorum_verb(struct tool *tool)
{
    int32_t ids[CLI_WORDS_MAX] = {0};
    struct refusal why;
    if (!bootstrap_resolve(&tool->command, tool->bootstrap.config_path, &tool->bootstrap.servers)) return false;
    for (size_t i = 0; i < tool->command.word_count; i++)
        if (!tool_parse_node_id(tool, i, &ids[i])) return false;
    struct quorum quorum = {.client = client_create(tool->bootstrap.servers, QUESTION_TIMEOUT_MS, &why)};
    if (!quorum.client) return !cli_refused(&tool->command, why);
    bool is_done = change_and_print_quorum(tool, &quorum, (struct ids){ids, (int32_t)tool->command.word_count});
    client_destroy(quorum.client);
    return is_done;
}

int command_quorum(int argc, char **argv)
{
    struct tool tool = {0};
    const struct cli_option options[] = {VERB_OPTIONS(tool), CLI_OPTION_YES_FOR("remove")};
    tool.command = CLI_COMMAND_OF_VERB(QUORUM_VERBS, argv[0], options);
    return tool_run(&tool, argc, argv, run_quorum_verb);
}

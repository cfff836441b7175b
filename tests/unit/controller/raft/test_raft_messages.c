/* What Raft makes of messages that are late, or that no member of its protocol would send. */
#include "controller/raft/raft.h"
#include "tests/support/suite.h"

#define CLUSTER      ((struct uuid){{9}})
#define LISTED_COUNT 3

static struct raft_member member_of(int32_t id, uint8_t directory) { return (struct raft_member){id, (struct uuid){{1, directory}}}; }

struct world {
    struct raft *raft;
    struct raft_actions actions;
    int64_t now_us;
    uint64_t request;
};

static struct raft_entry entry_of(int64_t term)
{
    return (struct raft_entry){.term = term, .type = RAFT_ENTRY_LEADER, .bytes = buf_create(0)};
}

/* Node 1 of the voters 1 .. `voters`, each with directory id == node id, with these terms in its log. */
static struct world begin_as_witness(uint32_t voters, const int64_t *terms, int64_t count, const struct term_history *witnessed)
{
    struct world w = {.now_us = 1000000};
    struct raft_config config = {
        .self = member_of(1, 1), .listed_count = LISTED_COUNT, .listed = {1, 2, 3}, .proposed_cluster_id = CLUSTER};
    config.heartbeat_us = 100000, config.election_timeout_us = 1000000, config.fetch_timeout_us = 2000000;
    config.message_bytes_max = 1 << 20;
    struct raft_entry entries[4];
    for (int64_t i = 0; i < count; i++) entries[i] = entry_of(terms[i]);
    struct raft_recovered recovered = {.first_index = 1, .count = count, .entries = entries, .witnessed = *witnessed};
    recovered.hard_state = (struct raft_hard_state){.term = terms[count - 1], .vote = RAFT_NO_MEMBER, .cluster_id = CLUSTER};
    recovered.hard_state.founders.count = voters;
    for (uint32_t i = 0; i < voters; i++) recovered.hard_state.founders.voters[i] = member_of((int32_t)i + 1, (uint8_t)(i + 1));
    w.raft = raft_create(&config, &recovered, w.now_us, 7);
    return w;
}

static struct world begin(uint32_t voters, const int64_t *terms, int64_t count)
{
    return begin_as_witness(voters, terms, count, &(struct term_history){0});
}

static void step(struct world *w, struct raft_event event)
{
    event.now_us = w->now_us;
    event.random = (uint64_t)w->now_us;
    raft_step(w->raft, &event, &w->actions);
}

static void settle(struct world *w) { step(w, (struct raft_event){.type = RAFT_PERSISTED, .write = w->actions.write}); }

static void receive(struct world *w, struct raft_message message)
{
    message.cluster_id = CLUSTER;
    message.to = member_of(1, 1);
    if (raft_message_is_request(message.type)) message.request = ++w->request;
    step(w, (struct raft_event){.type = RAFT_RECEIVE, .message = &message});
}

static struct raft_status status_of(const struct world *w)
{
    struct raft_status status;
    raft_status(w->raft, &status);
    return status;
}

static int64_t match_of(const struct world *w, struct raft_member member)
{
    struct raft_peer_status peers[8];
    size_t count = raft_peers_status(w->raft, peers, 8);
    for (size_t i = 0; i < count; i++)
        if (peers[i].member.id == member.id && uuid_equal(peers[i].member.directory_id, member.directory_id)) return peers[i].match_index;
    return -1;
}

static void lead(struct world *w, uint32_t voters)
{
    w->now_us += 1; /* the wait for all voters begins with the second turn */
    step(w, (struct raft_event){.type = RAFT_REPLICATE});
    w->now_us += 1000000;
    step(w, (struct raft_event){.type = RAFT_TICK});
    struct raft_message answer = {.type = RAFT_VOTE_ANSWER, .from = member_of(2, 2), .term = status_of(w).term};
    answer.vote_answer.is_pre_vote = answer.vote_answer.is_granted = true;
    if (voters > 1) receive(w, answer);
    answer.vote_answer.is_pre_vote = false;
    answer.term = status_of(w).term;
    settle(w);
    if (voters > 1) receive(w, answer);
    settle(w);
    ck_assert_int_eq(status_of(w).role, RAFT_LEADER);
}

static void end(struct world *w) { raft_destroy(w->raft); }

/* The first entry of term 2, from the leader that has this node id and term id. */
static void receive_from_leader_of_term_2(struct world *w, int32_t id, bool has_history, int64_t commit)
{
    struct term_history history = {CLUSTER, 0, 2, {{1, 1, 1, 0}, {2, TERM_IS_OPEN, 2, id}}};
    struct writer bytes = {0};
    writer_i64(&bytes, id);
    struct raft_entry entry = {.term = 2, .type = RAFT_ENTRY_LEADER, .bytes = writer_take(&bytes)};
    struct raft_message message = {
        .type = RAFT_APPEND, .from = member_of(id, (uint8_t)id), .term = 2, .history = has_history ? &history : NULL};
    message.append.prev_index = message.append.prev_term = 1;
    message.append.commit = commit;
    message.append.entries = &entry;
    message.append.count = 1;
    receive(w, message);
    buf_unref(entry.bytes);
}

START_TEST(r_rollback_entries_of_two_leaders_of_one_term_are_not_taken_for_equal)
{
    struct world w = begin(3, (int64_t[]){1}, 1);
    receive_from_leader_of_term_2(&w, 2, true, 1);
    settle(&w);
    receive_from_leader_of_term_2(&w, 3, true, 1);
    ck_assert_int_eq(w.actions.persist.truncate_from, 2);
    settle(&w);
    receive_from_leader_of_term_2(&w, 2, false, 2);
    ck_assert_int_eq(status_of(&w).commit_index, 1);
    receive_from_leader_of_term_2(&w, 3, false, 2);
    ck_assert_int_eq(status_of(&w).commit_index, 2);
    ck_assert_ptr_null(raft_rollback(w.raft));
    receive_from_leader_of_term_2(&w, 2, true, 2);
    ck_assert_int_eq(raft_rollback(w.raft)->fork_index, 2);
    end(&w);
}
END_TEST

START_TEST(r_rollback_neither_a_deposed_leader_nor_the_directory_of_another_cluster_is_a_proof)
{
    const struct term_history witnessed = {_i ? CLUSTER : (struct uuid){{8}}, 0, 2, {{1, 1, 1, 0}, {2, 5, 3, 7}}};
    struct world w = begin_as_witness(3, (int64_t[]){1}, 1, &witnessed);
    receive_from_leader_of_term_2(&w, 2, true, 2);
    ck_assert_ptr_null(raft_rollback(w.raft));
    ck_assert_int_eq(status_of(&w).term, _i ? 3 : 2);
    ck_assert_int_eq(status_of(&w).last_index, _i ? 1 : 2);
    end(&w);
}
END_TEST

START_TEST(r_rollback_a_cluster_that_was_founded_anew_under_the_same_id_is_ignored)
{
    struct world w = begin(3, (int64_t[]){1}, 1);
    receive_from_leader_of_term_2(&w, 2, false, 2);
    settle(&w);
    receive(&w, (struct raft_message){
                    .type = RAFT_HEARTBEAT, .from = member_of(3, 3), .term = 9, .founding = 2, .generation.number = (uint32_t)_i});
    ck_assert_int_eq(status_of(&w).term, 2);
    ck_assert(!w.actions.is_superseded && !raft_rollback(w.raft));
    end(&w);
}
END_TEST

START_TEST(r_notrunc_entries_of_an_older_term_than_what_is_committed_are_ignored)
{
    struct world w = begin(3, (int64_t[]){1, 3}, 2);
    struct raft_message append = {.type = RAFT_APPEND, .from = member_of(2, 2), .term = 3};
    append.append.prev_index = 2, append.append.prev_term = 3, append.append.commit = 2;
    receive(&w, append);
    ck_assert_int_eq(status_of(&w).commit_index, 2);
    struct raft_entry entries[3] = {entry_of(1), entry_of(1), entry_of(1)};
    append.append.prev_index = append.append.prev_term = 0;
    append.append.count = 3, append.append.entries = entries;
    receive(&w, append);
    ck_assert_int_eq(status_of(&w).last_index, 2);
    ck_assert_int_eq(w.actions.send_now[0].type, RAFT_PROBE_ANSWER);
    for (int i = 0; i < 3; i++) buf_unref(entries[i].bytes);
    end(&w);
}
END_TEST

START_TEST(r_match_a_learner_acknowledges_in_the_term_of_its_leader_only)
{
    struct world w = begin(1, (int64_t[]){1, 5}, 2);
    struct raft_member learner = member_of(4, 4);
    lead(&w, 1);
    int64_t last = status_of(&w).last_index;
    ck_assert_int_eq(status_of(&w).term, 6);
    struct raft_message follow = {.type = RAFT_FOLLOW, .from = learner, .term = 5};
    follow.follow.index = 2; /* of a log that another leader may have replaced since */
    receive(&w, follow);
    ck_assert_int_eq(match_of(&w, learner), 0);
    ck_assert_uint_eq(w.actions.send_now_count, 1);
    ck_assert_int_eq(w.actions.send_now[0].type, RAFT_APPEND);
    ck_assert_int_eq(w.actions.send_now[0].append.prev_index, 2);
    follow.term = 6;
    follow.follow.index = last;
    receive(&w, follow);
    ck_assert_int_eq(match_of(&w, learner), last);
    end(&w);
}
END_TEST

/* A membership that is appended in the step of a message may move the log, which the message borrows from. */
START_TEST(r_conf_messages_borrow_from_where_the_log_is_after_the_step)
{
    struct world w = begin(3, (int64_t[]){1}, 1);
    struct raft_member newcomer = member_of(3, 33); /* node 3 with another disk */
    lead(&w, 3);
    struct raft_message ack = {.type = RAFT_APPEND_ANSWER, .from = member_of(2, 2), .term = status_of(&w).term};
    ack.append_answer.index = status_of(&w).last_index;
    receive(&w, ack);
    ck_assert_int_eq(status_of(&w).commit_index, status_of(&w).last_index);
    int64_t committed = status_of(&w).commit_index;
    struct buf *bytes = buf_create(0);
    while (status_of(&w).last_index < 64) step(&w, (struct raft_event){.type = RAFT_PROPOSE, .entry = bytes});
    buf_unref(bytes);
    struct raft_message follow = {.type = RAFT_FOLLOW, .from = newcomer, .term = status_of(&w).term};
    receive(&w, follow);
    receive(&w, (struct raft_message){.type = RAFT_PROBE_ANSWER, .from = newcomer, .probe = {.is_born = true, .leader = RAFT_NO_MEMBER}});
    follow.follow.index = committed;
    follow.follow.is_rejected = true; /* so that the leader sends the entries after it again */
    follow.follow.hint_index = committed, follow.follow.hint_term = follow.term;
    receive(&w, follow);
    follow.follow.is_rejected = false;
    receive(&w, follow);
    ck_assert_uint_eq(status_of(&w).membership.outgoing.count, 3);
    uint32_t appends = 0;
    for (size_t i = 0; i < w.actions.send_now_count; i++) {
        const struct raft_message *message = &w.actions.send_now[i];
        if (message->type != RAFT_APPEND) continue;
        appends++;
        ck_assert_ptr_eq(message->append.entries, raft_entry_at(w.raft, message->append.prev_index + 1));
    }
    ck_assert_uint_gt(appends, 1);
    end(&w);
}
END_TEST

START_TEST(u_deny_a_follower_knows_how_far_it_is_behind)
{
    struct world w = begin(3, (int64_t[]){1, 1}, 2);
    struct raft_message heartbeat = {
        .type = RAFT_HEARTBEAT, .from = member_of(2, 2), .term = 1, .heartbeat = {.commit = 2, .leader_commit = 9}};
    ck_assert_int_eq(raft_leader_commit(w.raft), INT64_MAX);
    receive(&w, heartbeat);
    ck_assert_int_eq(raft_commit_index(w.raft), 2);
    ck_assert_int_eq(raft_leader_commit(w.raft), 9);
    heartbeat.heartbeat.leader_commit = 0; /* from an older version */
    receive(&w, heartbeat);
    ck_assert_int_eq(raft_leader_commit(w.raft), 2);
    end(&w);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(r_rollback_entries_of_two_leaders_of_one_term_are_not_taken_for_equal),
        TEST_LOOP(r_rollback_neither_a_deposed_leader_nor_the_directory_of_another_cluster_is_a_proof, 0, 2),
        TEST_LOOP(r_rollback_a_cluster_that_was_founded_anew_under_the_same_id_is_ignored, 0, 2),
        TEST(r_notrunc_entries_of_an_older_term_than_what_is_committed_are_ignored),
        TEST(r_match_a_learner_acknowledges_in_the_term_of_its_leader_only),
        TEST(r_conf_messages_borrow_from_where_the_log_is_after_the_step),
        TEST(u_deny_a_follower_knows_how_far_it_is_behind),
    };
    return check_main("raft_messages", tests, COUNT_OF(tests), NULL, NULL);
}

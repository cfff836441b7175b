/* An older copy of a controller's own directory is put back: it has forgotten entries and votes. The leader knows what was confirmed. */
#include "common/mem.h"
#include "controller/quorum/raft_node_internal.h"
#include "controller/raft/raft_state.h"
#include "tests/sim/cluster/raft_rig.h"
#include "tests/support/suite.h"

#include <stdio.h>

#define FILES_MAX 16
#define FILE_MAX  (64 << 10)

struct copy {
    struct rig_node *node;
    int count;
    struct {
        char path[PATH_BYTES_MAX];
        uint8_t bytes[FILE_MAX];
        size_t size;
    } files[FILES_MAX];
};

static void copy_file(void *context, const char *name, bool is_directory)
{
    struct copy *copy = context;
    ck_assert(!is_directory && copy->count < FILES_MAX);
    char *path = copy->files[copy->count].path;
    snprintf(path, PATH_BYTES_MAX, "%s/%s", RIG_DIRECTORY, name);
    ck_assert(sim_disk_read(copy->node->host, path, copy->files[copy->count].bytes, FILE_MAX, &copy->files[copy->count].size));
    copy->count++;
}

static struct copy *copy_directory(struct raft_rig *rig, int node)
{
    struct copy *copy = mem_alloc(sizeof *copy);
    copy->node = &rig->nodes[node];
    ck_assert_int_eq(env_list(copy->node->env, RIG_DIRECTORY, copy_file, copy), ERR_OK);
    return copy;
}

static void remove_file(void *context, const char *name, bool)
{
    struct rig_node *node = context;
    char path[PATH_BYTES_MAX];
    snprintf(path, sizeof path, "%s/%s", RIG_DIRECTORY, name);
    ck_assert_int_eq(env_unlink(node->env, path), ERR_OK);
}

/* Ends the node. */
static void put_back(struct copy *copy)
{
    ck_assert_int_eq(env_list(copy->node->env, RIG_DIRECTORY, remove_file, copy->node), ERR_OK);
    sim_node_crash(copy->node->host, SIM_CRASH_PROCESS);
    for (int i = 0; i < copy->count; i++) sim_disk_write(copy->node->host, copy->files[i].path, copy->files[i].bytes, copy->files[i].size);
    mem_free(copy);
}

static struct raft_status status_of(const struct raft_rig *rig, int node)
{
    struct raft_status status;
    raft_node_status(rig->nodes[node].raft, &status);
    return status;
}

struct quorum {
    const struct raft_rig *rig;
    int node; /* that must vote again */
};

static bool votes_again(void *context)
{
    const struct quorum *quorum = context;
    struct raft_status status = status_of(quorum->rig, quorum->node);
    return status.role != RAFT_LEARNER && quorum->rig->nodes[quorum->node].applied_index == status.last_index && status.leader.id >= 0;
}

/* However much is missing, and whatever the leader has left of it. */
START_TEST(it_catches_up_from_anywhere)
{
    static const int missing[] = {1, 2, 30, 400, 1500};
    struct raft_rig *rig = raft_rig_create((uint64_t)_i + 10, 3);
    for (int i = 0; i < 3; i++) rig->nodes[i].config.snapshot_log_bytes = _i % 2 ? 3000 : 1 << 20;
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5 + _i, 50), 5 + _i);
    int leader = raft_rig_leader(rig), old = (leader + 1 + _i % 2) % 3;
    struct copy *copy = copy_directory(rig, old);
    ck_assert_int_eq(raft_rig_write(rig, missing[_i / 2], 50), missing[_i / 2]);
    sim_run_for(rig->sim, SIM_SECOND);
    put_back(copy);
    raft_rig_start(rig, old);
    struct quorum quorum = {rig, old};
    sim_run_for(rig->sim, 200 * SIM_MS);
    ck_assert(sim_wait(rig->sim, votes_again, &quorum, 20 * SIM_SECOND));
    sim_run_for(rig->sim, SIM_SECOND); /* the second half of the change of the voters */
    ck_assert_int_eq(raft_rig_lines(rig, old, "has lost metadata"), 1);
    ck_assert_int_eq(raft_rig_leader(rig), leader);
    ck_assert_int_eq(rig->nodes[old].applied_index, rig->nodes[leader].applied_index);
    raft_rig_destroy(rig);
}
END_TEST

START_TEST(it_says_so_and_comes_back_as_a_learner)
{
    struct raft_rig *rig = raft_rig_create(1, 3);
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    int leader = raft_rig_leader(rig), old = (leader + 1) % 3, third = (leader + 2) % 3;
    struct copy *copy = copy_directory(rig, old);
    ck_assert_int_eq(raft_rig_write(rig, 40, 100), 40);
    struct uuid directory = raft_node_directory_id(rig->nodes[old].raft);
    put_back(copy);
    raft_rig_start(rig, old);
    struct quorum quorum = {rig, old};
    sim_run_for(rig->sim, 150 * SIM_MS);
    ck_assert_int_eq(raft_rig_lines(rig, old, "ERROR " RIG_DIRECTORY " has lost metadata"), 1);
    ck_assert(sim_wait(rig->sim, votes_again, &quorum, 20 * SIM_SECOND));
    ck_assert(!uuid_equal(directory, raft_node_directory_id(rig->nodes[old].raft)));
    ck_assert(!rig->nodes[old].has_failed);
    ck_assert_int_eq(raft_rig_leader(rig), leader); /* nobody else noticed */
    sim_node_crash(rig->nodes[third].host, SIM_CRASH_PROCESS);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5); /* its new vote counts */
    ck_assert_int_eq(raft_rig_lines(rig, old, "has lost metadata"), 1);
    raft_rig_destroy(rig);
}
END_TEST

/* Nobody can give it a new vote for now. The old one stays given up, also after a restart. */
START_TEST(with_the_third_one_down_nothing_spins)
{
    struct raft_rig *rig = raft_rig_create(2, 3);
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    int leader = raft_rig_leader(rig), old = (leader + 1) % 3, third = (leader + 2) % 3;
    struct copy *copy = copy_directory(rig, old);
    ck_assert_int_eq(raft_rig_write(rig, 40, 100), 40);
    sim_node_crash(rig->nodes[third].host, SIM_CRASH_PROCESS);
    put_back(copy);
    raft_rig_start(rig, old);
    sim_run_for(rig->sim, SIM_SECOND);
    struct uuid directory = raft_node_directory_id(rig->nodes[old].raft);
    ck_assert_int_eq(raft_rig_lines(rig, old, "has lost metadata"), 1);
    uint64_t before = sim_event_count(rig->sim);
    sim_run_for(rig->sim, 20 * SIM_SECOND);
    ck_assert_uint_lt(sim_event_count(rig->sim) - before, 20 * 3000);
    sim_node_crash(rig->nodes[old].host, SIM_CRASH_PROCESS);
    raft_rig_start(rig, old);
    sim_run_for(rig->sim, SIM_SECOND);
    ck_assert(uuid_equal(directory, raft_node_directory_id(rig->nodes[old].raft)));
    raft_rig_start(rig, third);
    struct quorum quorum = {rig, old};
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    ck_assert(sim_wait(rig->sim, votes_again, &quorum, 20 * SIM_SECOND));
    raft_rig_destroy(rig);
}
END_TEST

/* A node that is only a broker follows the log without a vote. */
START_TEST(a_learner_just_catches_up)
{
    struct raft_rig *rig = raft_rig_create(3, 4);
    for (int i = 0; i < 4; i++) rig->nodes[i].config.voter_count = 3;
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 100), 5);
    struct copy *copy = copy_directory(rig, 3);
    ck_assert_int_eq(raft_rig_write(rig, 40, 100), 40);
    sim_run_for(rig->sim, SIM_SECOND);
    int64_t applied = rig->nodes[3].applied_index;
    put_back(copy);
    raft_rig_start(rig, 3);
    uint64_t before = sim_event_count(rig->sim);
    sim_run_for(rig->sim, 5 * SIM_SECOND);
    ck_assert_uint_lt(sim_event_count(rig->sim) - before, 5 * 3000);
    ck_assert_int_ge(rig->nodes[3].applied_index, applied);
    raft_rig_destroy(rig);
}
END_TEST

/* An older version answers a heartbeat although it has lost entries. The test gives that answer in its place. */
START_TEST(the_leader_warns_of_a_version_that_does_not_notice)
{
    struct raft_rig *rig = raft_rig_create(1, 3);
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 5, 50), 5);
    int leader = raft_rig_leader(rig), old = (leader + 1) % 3;
    struct copy *copy = copy_directory(rig, old);
    ck_assert_int_eq(raft_rig_write(rig, 40, 50), 40);
    put_back(copy);
    ck_assert_int_eq(raft_rig_write(rig, 5, 50), 5);
    raft_rig_start(rig, old);
    struct raft_node *node = rig->nodes[leader].raft;
    struct raft_event event = raft_node_event(node, RAFT_RECEIVE);
    event.message = &(struct raft_message){.type = RAFT_HEARTBEAT_ANSWER,
                                           .from = {old, raft_node_directory_id(rig->nodes[old].raft)},
                                           .to = node->raft->config.self,
                                           .cluster_id = node->raft->hard.cluster_id,
                                           .term = node->raft->hard.term};
    raft_node_process(node, &event);
    sim_run_for(rig->sim, 20 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, leader, "refuses metadata that follows"), 1);
    ck_assert_int_eq(rig->nodes[old].applied_index, rig->nodes[leader].applied_index);
    raft_rig_destroy(rig);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(it_catches_up_from_anywhere, 0, 10),
        TEST(it_says_so_and_comes_back_as_a_learner),
        TEST(with_the_third_one_down_nothing_spins),
        TEST(a_learner_just_catches_up),
        TEST(the_leader_warns_of_a_version_that_does_not_notice),
    };
    return check_main("raft_old_copy", tests, COUNT_OF(tests), NULL, NULL);
}

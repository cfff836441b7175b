/* A quorum that does not form: each controller is named with what is wrong there, in the log and in raft_node_quorum_view(). */
#include "common/mem.h"
#include "common/writer.h"
#include "tests/sim/cluster/raft_rig.h"
#include "tests/support/suite.h"

#include <stdio.h>

#define CLIENT_PORT 9092

static struct raft_controller_view view_of(const struct raft_rig *rig, int node, int32_t id)
{
    struct raft_quorum_view view;
    raft_node_quorum_view(rig->nodes[node].raft, &view);
    for (size_t i = 0; i < view.count; i++)
        if (view.controllers[i].id == id) return view.controllers[i];
    ck_abort_msg("controller %d is not in the view of node %d", id, node);
    return (struct raft_controller_view){0};
}

static void set_address(struct raft_rig *rig, int node, int voter, const char *host, uint16_t port)
{
    struct raft_node_voter *address = &rig->nodes[node].config.voters[voter];
    snprintf(address->host, sizeof address->host, "%s", host);
    address->port = port;
}

START_TEST(controllers_that_are_down_are_named_ever_more_rarely)
{
    struct raft_rig *rig = raft_rig_create(1, 3);
    raft_rig_start(rig, 1);
    sim_node_crash(rig->nodes[1].host, SIM_CRASH_PROCESS); /* its machine refuses; that of node 2 is off */
    raft_rig_start(rig, 0);
    sim_run_for(rig->sim, 4 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "no leader"), 0); /* nodes that are started together say nothing */
    sim_run_for(rig->sim, 2 * SIM_SECOND);
    const char *line =
        "WARN no leader of the controllers is known for 5 s: controller 1 at node1:9093: nothing listens there: the connection is "
        "refused; controller 2 at node2:9093: no answer";
    ck_assert_int_eq(raft_rig_lines(rig, 0, line), 1);
    ck_assert_int_eq((int)view_of(rig, 0, 2).state, (int)RAFT_CONTROLLER_FAILS);
    sim_run_for(rig->sim, 30 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "no leader"), 3); /* after 5, 15 and 35 s */
    sim_run_for(rig->sim, 3600 * (int64_t)SIM_SECOND);
    int lines = raft_rig_lines(rig, 0, "no leader");
    ck_assert(lines > 12 && lines < 20); /* every five minutes */
    raft_rig_start(rig, 1);
    raft_rig_start(rig, 2);
    ck_assert_int_ge(raft_rig_leader(rig), 0);
    sim_run_for(rig->sim, SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "INFO the controllers have a leader: node"), 1);
    ck_assert_int_eq(raft_rig_lines(rig, 1, "the controllers have a leader"), 0); /* it never waited */
    raft_rig_destroy(rig);
}
END_TEST

START_TEST(a_name_that_is_unknown_is_called_so)
{
    struct raft_rig *rig = raft_rig_create(2, 2);
    set_address(rig, 0, 1, "kafka-typo", RIG_PORT);
    raft_rig_start_all(rig);
    sim_run_for(rig->sim, 6 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "controller 1 at kafka-typo:9093: the host name is not known"), 1);
    raft_rig_destroy(rig);
}
END_TEST

/* ---- the port for clients in place of the controller's ---------------------------------------------------------------- */

struct client_listener {
    struct sim_node *host;
    struct server server;
};

static enum request_progress on_client_request(void *, struct request *request)
{
    if (request->api_key != 18) {
        request_close(request, "not for clients");
        return REQUEST_DONE;
    }
    struct writer w;
    writer_init(&w, 32);
    writer_i16(&w, 0);
    writer_i32(&w, 2);
    writer_i16(&w, 18), writer_i16(&w, 0), writer_i16(&w, 4);
    writer_i16(&w, 0), writer_i16(&w, 3), writer_i16(&w, 12); /* Produce */
    request_respond_buf(request, writer_take(&w));
    return REQUEST_DONE;
}

static void start_listener(void *user, struct sim_node *host)
{
    struct client_listener *listener = user;
    struct server_limits limits = {.frame_bytes_max = 1 << 20,
                                   .memory_bytes_max = 64 << 20,
                                   .connections_max = 100,
                                   .connections_per_ip_max = 100,
                                   .connections_per_s_max = CONNECTION_RATE_UNLIMITED};
    struct server_handler handler = {.on_request = on_client_request, .user = listener};
    uint16_t bound = 0;
    server_init(&listener->server, sim_env_create(host), &limits, &handler);
    ck_assert_int_eq(server_listen(&listener->server, "PLAINTEXT", "", CLIENT_PORT, false, &bound), ERR_OK);
}

static void stop_listener(void *user, struct sim_node *) { server_deinit(&((struct client_listener *)user)->server); }

START_TEST(a_port_for_clients_is_recognized)
{
    struct raft_rig *rig = raft_rig_create(3, 2);
    struct client_listener *listener = mem_alloc(sizeof *listener);
    struct sim_process process = {.start = start_listener, .destroy = stop_listener, .user = listener};
    listener->host = sim_node_add(rig->sim, "broker", &process);
    sim_node_start(listener->host);
    set_address(rig, 0, 1, "broker", CLIENT_PORT);
    raft_rig_start_all(rig);
    sim_run_for(rig->sim, 6 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "controller 1 at broker:9092: that port is a Kafka listener for clients, not a controller's"),
                     1);
    raft_rig_destroy(rig);
    mem_free(listener);
}
END_TEST

/* ---- configs that do not fit ------------------------------------------------------------------------------------------ */

START_TEST(voter_lists_that_differ_are_shown)
{
    struct raft_rig *rig = raft_rig_create(4, 3);
    rig->nodes[1].config.voter_count = 2;
    raft_rig_start(rig, 0);
    raft_rig_start(rig, 1);
    sim_run_for(rig->sim, 6 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "its controller.quorum.voters names 0, 1, this node's 0, 1, 2: make them the same"), 1);
    ck_assert_int_eq(raft_rig_lines(rig, 1, "its controller.quorum.voters names 0, 1, 2, this node's 0, 1: make them the same"), 1);
    raft_rig_destroy(rig);
}
END_TEST

START_TEST(an_address_where_another_node_answers)
{
    struct raft_rig *rig = raft_rig_create(5, 3);
    set_address(rig, 0, 2, "node1", RIG_PORT);
    raft_rig_start(rig, 0);
    raft_rig_start(rig, 1);
    sim_run_for(rig->sim, 6 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "controller 2 at node1:9093: node 1 answers there: each needs its own node.id and address"), 1);
    raft_rig_destroy(rig);
}
END_TEST

START_TEST(another_cluster_is_called_so)
{
    struct raft_rig *rig = raft_rig_create(6, 3);
    rig->nodes[2].config.expected_cluster_id = (struct uuid){{1, 2, 3}};
    raft_rig_start(rig, 0);
    raft_rig_start(rig, 1);
    rig->nodes[0].config.voter_count = 3;
    raft_rig_start(rig, 2);
    ck_assert_int_ge(raft_rig_leader(rig), 0);
    sim_node_crash(rig->nodes[2].host, SIM_CRASH_PROCESS);
    sim_disk_wipe(rig->nodes[2].host);
    raft_rig_start(rig, 2); /* empty now, and its records belong elsewhere */
    sim_run_for(rig->sim, 6 * SIM_SECOND);
    ck_assert_int_ge(raft_rig_lines(rig, 2, "it belongs to cluster"), 1);
    raft_rig_destroy(rig);
}
END_TEST

START_TEST(a_cluster_that_lost_most_of_its_disks_is_explained)
{
    struct raft_rig *rig = raft_rig_create(9, 3);
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 3, 100), 3);
    for (int i = 0; i < 2; i++) {
        sim_node_crash(rig->nodes[i].host, SIM_CRASH_PROCESS);
        sim_disk_wipe(rig->nodes[i].host);
    }
    sim_run_for(rig->sim, SIM_SECOND); /* node 2 knows by then that its leader is gone */
    raft_rig_start(rig, 0);
    raft_rig_start(rig, 1);
    sim_run_for(rig->sim, 6 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "controller 2 at node2:9093: its cluster has no leader, and counts another directory"), 1);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "controller 1 at node1:9093: it is in no cluster yet and waits for the others"), 1);
    raft_rig_destroy(rig);
}
END_TEST

START_TEST(a_leader_sees_who_does_not_answer)
{
    struct raft_rig *rig = raft_rig_create(7, 3);
    raft_rig_start_all(rig);
    int leader = raft_rig_leader(rig), lost = (leader + 1) % 3, other = (leader + 2) % 3;
    ck_assert_int_ge(leader, 0);
    sim_node_crash(rig->nodes[lost].host, SIM_CRASH_PROCESS);
    sim_run_for(rig->sim, SIM_SECOND);
    ck_assert_int_eq((int)view_of(rig, leader, lost).state, (int)RAFT_CONTROLLER_FAILS);
    ck_assert_int_eq((int)view_of(rig, leader, other).state, (int)RAFT_CONTROLLER_ANSWERS);
    ck_assert_int_eq((int)view_of(rig, other, leader).state != (int)RAFT_CONTROLLER_FAILS, 1);
    raft_rig_destroy(rig);
}
END_TEST

/* One controller grew to three by its config: the new ones are no voters, and nobody should count on them. */
START_TEST(a_listed_controller_without_a_vote_is_named)
{
    struct raft_rig *rig = raft_rig_create(8, 3);
    rig->nodes[0].config.voter_count = 1;
    raft_rig_start(rig, 0);
    ck_assert_int_eq(raft_rig_write(rig, 3, 100), 3);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "WARN"), 0);
    sim_node_crash(rig->nodes[0].host, SIM_CRASH_PROCESS);
    rig->nodes[0].config.voter_count = 3;
    raft_rig_start_all(rig);
    ck_assert_int_eq(raft_rig_write(rig, 3, 100), 3);
    sim_run_for(rig->sim, 10 * SIM_SECOND);
    ck_assert_int_eq(raft_rig_lines(rig, 0, "WARN controllers without a vote: 1, 2."), 1);
    for (int i = 0; i < 3; i++) ck_assert_int_eq(raft_rig_lines(rig, i, "the voters (0) are lost: run `skiff quorum add ID"), 1);
    raft_rig_destroy(rig);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(controllers_that_are_down_are_named_ever_more_rarely),
        TEST(a_name_that_is_unknown_is_called_so),
        TEST(a_port_for_clients_is_recognized),
        TEST(voter_lists_that_differ_are_shown),
        TEST(an_address_where_another_node_answers),
        TEST(another_cluster_is_called_so),
        TEST(a_cluster_that_lost_most_of_its_disks_is_explained),
        TEST(a_leader_sees_who_does_not_answer),
        TEST(a_listed_controller_without_a_vote_is_named),
    };
    return check_main("raft_contacts", tests, COUNT_OF(tests), NULL, NULL);
}

/* What `skiff node remove` refuses (broker/cli/nodes/node_checks.h). */
#include "broker/cli/nodes/node_checks.h"
#include "tests/support/suite.h"

#define NODES_MAX 5

/* A letter for each node: V is a voter that runs, v one that is down, and b a broker. The first node is removed. */
static bool may_remove_first(const char *states)
{
    struct view_node nodes[NODES_MAX] = {};
    struct cluster_view view = {.client = client_create_unconnected(1), .nodes = nodes, .node_count = strlen(states)};
    for (int32_t i = 0; states[i]; i++) nodes[i] = (struct view_node){.id = i, .is_voter = states[i] != 'b', .is_voting = states[i] == 'V'};
    bool is_allowed = node_check_quorum(&view, &nodes[0]).n == 0;
    client_destroy(view.client);
    return is_allowed;
}

START_TEST(a_removal_leaves_a_running_majority)
{
    ck_assert(may_remove_first("VVV") && may_remove_first("vVV") && may_remove_first("VVVv") && may_remove_first("bVv"));
    ck_assert(!may_remove_first("Vb") && !may_remove_first("VVv") && !may_remove_first("VVVvv"));
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(a_removal_leaves_a_running_majority)};
    return check_main("node_checks", tests, COUNT_OF(tests), NULL, NULL);
}

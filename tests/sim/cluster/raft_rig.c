#include "tests/sim/cluster/raft_rig.h"

#include "common/mem.h"
#include "common/writer.h"
#include "proto/private_api.h"

#include <stdio.h>

/* ---- the process ----------------------------------------------------------------------------------------------------- */

static void keep_line(void *context, enum log_level level, const char *, const char *text)
{
    struct rig_node *node = context;
    size_t room = sizeof node->lines - node->lines_size;
    int n = snprintf(node->lines + node->lines_size, room, "%s %s\n", log_level_name(level), text);
    if (n > 0 && (size_t)n < room) node->lines_size += (size_t)n;
}

static void on_committed(void *user, int64_t index, int64_t, struct buf *bytes, int64_t)
{
    struct rig_node *node = user;
    node->applied_index = index;
    node->applied_bytes += bytes ? (int64_t)bytes->size : 0;
}

static struct buf *on_take_snapshot(void *user)
{
    const struct rig_node *node = user;
    struct writer w;
    writer_init(&w, 16);
    writer_i64(&w, node->applied_index);
    writer_i64(&w, node->applied_bytes);
    return writer_take(&w);
}

static enum err on_load_snapshot(void *user, int64_t index, int64_t, struct slice, int64_t)
{
    struct rig_node *node = user;
    node->applied_index = index;
    return ERR_OK;
}

static void on_leader(void *user, const struct raft_node_leader *leader, int64_t)
{
    struct rig_node *node = user;
    node->leader = *leader;
}

static void on_failed(void *user, enum err, const char *, int64_t)
{
    struct rig_node *node = user;
    node->has_failed = true;
    sim_node_exit(node->host);
}

static enum request_progress on_request(void *user, struct request *request)
{
    struct rig_node *node = user;
    if (private_api_is_raft(request->api_key) && node->raft) return raft_node_on_request(node->raft, request);
    request_close(request, "not for a controller");
    return REQUEST_DONE;
}

static void start(void *user, struct sim_node *host)
{
    struct rig_node *node = user;
    node->env = sim_env_create(host);
    node->logger = (struct logger){.level = LOG_INFO, .sink = keep_line, .context = node};
    node->env->logger = &node->logger;
    node->applied_index = node->applied_bytes = 0;
    node->leader = (struct raft_node_leader){.id = RAFT_NOBODY};
    struct server_limits limits = {.frame_bytes_max = 64 << 20,
                                   .memory_bytes_max = 64 << 20,
                                   .connections_max = 100,
                                   .connections_per_ip_max = 100,
                                   .connections_per_s_max = CONNECTION_RATE_UNLIMITED};
    struct server_handler handler = {.on_request = on_request, .user = node};
    struct raft_node_callbacks callbacks = {node, on_committed, on_take_snapshot, on_load_snapshot, on_leader, .failed = on_failed};
    uint16_t bound = 0;
    server_init(&node->server, node->env, &limits, &handler);
    if (node->before_start) node->before_start(node);
    node->start_err = raft_node_create(node->env, &node->config, &callbacks, &node->raft);
    if (node->start_err != ERR_OK) return;
    node->start_err = server_listen(&node->server, "CONTROLLER", "", RIG_PORT, true, &bound);
    raft_node_allow_changes(node->raft);
    raft_node_start(node->raft);
}

static void destroy(void *user, struct sim_node *)
{
    struct rig_node *node = user;
    if (node->raft) raft_node_destroy(node->raft);
    node->raft = NULL;
    server_deinit(&node->server);
}

/* ---- the rig --------------------------------------------------------------------------------------------------------- */

static void fill_config(struct raft_rig *rig, int number)
{
    struct raft_node_config *config = &rig->nodes[number].config;
    *config = (struct raft_node_config){.node_id = number, .directory = RIG_DIRECTORY, .voter_count = (uint32_t)rig->count, .level = 1};
    for (int i = 0; i < rig->count; i++) {
        config->voters[i].id = i;
        config->voters[i].port = RIG_PORT;
        snprintf(config->voters[i].host, sizeof config->voters[i].host, "node%d", i);
    }
}

struct raft_rig *raft_rig_create(uint64_t seed, int count)
{
    struct raft_rig *rig = mem_alloc(sizeof *rig);
    rig->sim = sim_create(seed);
    rig->count = count;
    for (int i = 0; i < count; i++) {
        char host[16];
        snprintf(host, sizeof host, "node%d", i);
        struct sim_process process = {.start = start, .destroy = destroy, .user = &rig->nodes[i]};
        rig->nodes[i].rig = rig;
        rig->nodes[i].host = sim_node_add(rig->sim, host, &process);
        fill_config(rig, i);
    }
    return rig;
}

void raft_rig_destroy(struct raft_rig *rig)
{
    sim_destroy(rig->sim);
    mem_free(rig);
}

void raft_rig_start(struct raft_rig *rig, int node) { sim_node_start(rig->nodes[node].host); }

void raft_rig_start_all(struct raft_rig *rig)
{
    for (int i = 0; i < rig->count; i++) raft_rig_start(rig, i);
}

static int serving(const struct raft_rig *rig)
{
    for (int i = 0; i < rig->count; i++)
        if (rig->nodes[i].raft && sim_node_is_running(rig->nodes[i].host) && rig->nodes[i].leader.is_self) return i;
    return -1;
}

static bool is_led(void *context) { return serving(context) >= 0; }

int raft_rig_leader(struct raft_rig *rig) { return sim_wait(rig->sim, is_led, rig, 30 * SIM_SECOND) ? serving(rig) : -1; }

struct wanted {
    const struct rig_node *node;
    int64_t index;
};

static bool is_applied(void *context)
{
    const struct wanted *wanted = context;
    return wanted->node->applied_index >= wanted->index;
}

int raft_rig_write(struct raft_rig *rig, int entries, size_t bytes)
{
    int leader = raft_rig_leader(rig), committed = 0;
    if (leader < 0) return 0;
    for (int i = 0; i < entries; i++) {
        struct buf *entry = buf_create(bytes);
        int64_t term = 0;
        struct wanted wanted = {.node = &rig->nodes[leader]};
        memset(entry->data, i, bytes);
        entry->size = bytes;
        enum err err = rig->nodes[leader].raft ? raft_node_propose(rig->nodes[leader].raft, entry, &wanted.index, &term) : ERR_CLOSED;
        buf_unref(entry);
        if (err == ERR_OK) committed += sim_wait(rig->sim, is_applied, &wanted, 2 * SIM_SECOND);
    }
    return committed;
}

int raft_rig_lines(const struct raft_rig *rig, int node, const char *text)
{
    int count = 0;
    for (const char *at = rig->nodes[node].lines; (at = strstr(at, text)); at = strchr(at, '\n')) count++;
    return count;
}

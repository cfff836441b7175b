/* Runs the processes that answer requests about the cluster (broker/http/page_order.h), a few at a time. Any thread. */
#ifndef SKIFF_BROKER_HTTP_WORKERS_H
#define SKIFF_BROKER_HTTP_WORKERS_H

#include "broker/http/page_order.h"
#include "common/config/table_order.h"
#include "common/list.h"

#include <uv.h>

struct workers {
    uv_mutex_t mutex;
    uv_cond_t changed;
    size_t count;
    struct list turns;
    struct list waiting[2]; /* of users, who come first, and of visitors without a login */
    struct list running;
    bool is_stopping, has_spawned;
};
struct worker {
    struct list_node node, turn;
    const char *user; /* empty: a visitor without a login */
    pid_t pid;
    int socket; /* the node's end; the worker has PAGE_NODE_FD */
};

void workers_init(struct workers *workers, size_t count);
void workers_deinit(struct workers *workers);
/* Kills the workers, and makes all waits return at once, now and later. */
void workers_stop(struct workers *workers);
/* Returns false if the node stops. */
bool workers_pause(struct workers *workers, int64_t us);

/* One user never has all turns, nor do the visitors together. Returns false if the others have taken too long, or the node stops. After
 * true, call workers_end_turn(). */
NODISCARD bool workers_await_turn(struct workers *workers, struct worker *worker, const char *user);
/* `files` become stdin, stdout and stderr. The caller closes worker->socket. Returns false if the system refuses. */
NODISCARD bool workers_spawn(struct workers *workers, struct worker *worker, const int files[static 3], const struct config *of_tables);
/* Starts `skiff internal NAME` with these descriptors. With the config `of_tables` it also gets the variables that a warehouse needs. */
NODISCARD bool workers_spawn_program(const char *name, const struct config *of_tables, const int *files, int file_count, pid_t *pid);
/* Kills the process if it still runs. Returns the CPU time that it has used, in microseconds. */
int64_t workers_end_turn(struct workers *workers, struct worker *worker);

#endif

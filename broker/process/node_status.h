/* What a running node tells other processes of its user: who it is, and how far its start or its end has come.
 *
 * The node keeps this in a file in memory, which others open through /proc/PID/fd. Unlike a pid file it needs no directory and cannot
 * outlive its process. A reader that has opened it can still read it after the node has ended. For the main thread. */
#ifndef SKIFF_BROKER_PROCESS_NODE_STATUS_H
#define SKIFF_BROKER_PROCESS_NODE_STATUS_H

#include "common/limits.h"
#include "common/uuid.h"

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

/* For the stop of a whole cluster, before SIGTERM: the controller decides nothing any more, and the phase becomes NODE_HALTED. Otherwise
 * the node that stops last would be the only one in sync, and the next start could not do without it. */
#define NODE_HALT_SIGNAL SIGUSR1
#define NODE_HALT_MS     5000 /* then it stops without SIGTERM */

enum node_phase { NODE_RECOVERING, NODE_WAITING, NODE_SERVING, NODE_HALTED, NODE_STOPPING, NODE_STOPPED, NODE_FAILED };

/* Other versions of Skiff read this: add members only at the end. */
struct node_status {
    int32_t pid, node_id;
    enum node_phase phase;
    uint32_t led_count, moved_count; /* partitions that it led when it began to stop, and those of them that others lead now */
    uint32_t broker_count;           /* of its cluster, without fenced ones */
    char cluster_id[64];
    bool is_broker, is_controller;
    char config[PATH_BYTES_MAX]; /* without links; "": none */
    char tree[PATH_BYTES_MAX];   /* the folder above bin/ if `skiff server-start` has started the node, otherwise "" */
};

/* Both return a descriptor, or -1, which the other functions take, too. */
int node_status_create(void);
int node_status_open(int pid);
void node_status_write(int fd, const struct node_status *status);
/* False also for a node in a container, whose paths mean something else here. */
bool node_status_read(int fd, int pid, struct node_status *status);
/* Opens, reads and closes. */
bool node_status_of(int pid, struct node_status *status);

#endif

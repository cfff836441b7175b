/* The metadata as this node last knew it: its snapshot and its whole log, committed or not. After a full stop nothing is applied until
 * there has been an election, so only this can say who may take part in one. It is kept until the node has caught up. */
#include "common/mem.h"
#include "controller/metadata/snapshot.h"
#include "controller/node/controller_internal.h"

static enum err replay_own_log(struct controller_node *node, struct image *image, struct image_delta *delta)
{
    const struct raft *raft = raft_node_raft(node->raft);
    struct writer snapshot;
    enum err err = ERR_OK;
    if (node->image.index > 0) {
        writer_init(&snapshot, 4096);
        snapshot_write(&node->image, &snapshot);
        err = snapshot_load(image, writer_slice(&snapshot), node->image.index, delta, NULL);
        writer_deinit(&snapshot);
    }
    for (int64_t index = node->image.index + 1; err == ERR_OK && index <= raft_last_index(raft); index++) {
        const struct raft_entry *entry = raft_entry_at(raft, index);
        image_delta_clear(delta, image);
        if (entry->type == RAFT_ENTRY_DATA) err = image_replay(image, buf_slice(entry->bytes), index, delta, NULL);
    }
    return err;
}

void recall_begin(struct controller_node *node)
{
    const struct listeners *listeners = node->config.listeners;
    struct image_delta delta;
    if (!node->config.raft.meeting || !listeners || !listeners_implied(listeners)) return;
    if (!node->authorizer->is_on && listeners->of_brokers.protocol == PROTOCOL_PLAINTEXT) return;
    struct image *image = node->authorizer->recalled = mem_alloc(sizeof *image);
    image_init(image, env_random64(node->env));
    image_delta_init(&delta, image);
    enum err err = replay_own_log(node, image, &delta);
    image_delta_deinit(&delta);
    if (err == ERR_OK)
        node_security_on_cluster(node->security);
    else
        recall_end(node); /* the node reports the entry when it is committed */
}

void recall_end(struct controller_node *node)
{
    if (!node->authorizer || !node->authorizer->recalled) return;
    image_deinit(node->authorizer->recalled);
    mem_free(node->authorizer->recalled);
    node->authorizer->recalled = NULL;
}

/* The metadata as this node last knew it: its snapshot and its whole log, committed or not. After a full stop nothing is applied until
 * there has been an election, so only this can say who may take part in one. It is kept until the node has caught up. */
#include "common/mem.h"
#include "common/str.h"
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

static bool needs_recalled_logins(const struct controller_node *node)
{
    const struct listeners *listeners = node->config.listeners;
    return node->config.raft.meeting && listeners && listeners_implied(listeners) &&
           (node->authorizer->is_on || listeners->of_brokers.protocol != PROTOCOL_PLAINTEXT);
}

/* Most logs name no dynamic keystore or truststore, which spares their nodes the second image. */
static bool may_log_change_stores(const struct controller_node *node)
{
    const struct raft *raft = raft_node_raft(node->raft);
    for (int64_t index = node->image.index + 1; index <= raft_last_index(raft); index++) {
        const struct raft_entry *entry = raft_entry_at(raft, index);
        struct slice bytes = entry->type == RAFT_ENTRY_DATA ? buf_slice(entry->bytes) : SLICE_NULL;
        for (struct slice part; str_split(&bytes, '.', &part);)
            if (slice_equal_str(part, "ssl")) return true;
    }
    return false;
}

void recall_begin(struct controller_node *node)
{
    struct image_delta delta;
    bool has_logins = needs_recalled_logins(node), has_stores = node->config.settings.file && may_log_change_stores(node);
    if (!has_logins && !has_stores) return;
    struct image *image = node->authorizer->recalled = mem_alloc(sizeof *image);
    image_init(image, image_seed(&node->image));
    image_delta_init(&delta, image);
    enum err err = replay_own_log(node, image, &delta); /* the node reports a bad entry when it is committed */
    image_delta_deinit(&delta);
    if (err == ERR_OK && has_stores) node_security_recall(node->security, image);
    if (err == ERR_OK && has_logins)
        node_security_on_cluster(node->security);
    else
        recall_end(node);
}

void recall_end(struct controller_node *node)
{
    if (!node->authorizer || !node->authorizer->recalled) return;
    image_deinit(node->authorizer->recalled);
    mem_free(node->authorizer->recalled);
    node->authorizer->recalled = NULL;
}

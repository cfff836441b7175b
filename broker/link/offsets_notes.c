/* Has the controller store what a failover needs to know about the group offsets here: the topics that they are ahead of, and a moment to
 * which they can go back. A topic is named before offsets pass it over, and its name is removed after they have stopped doing so. */
#include "broker/link/offsets_internal.h"
#include "proto/private_api.h"

#define MOMENT_BYTES_A_SECOND 8192     /* a large moment is stored less often, since each one goes through the metadata log */
#define EXACT_WAIT_US         60000000 /* then moments that are not exact are stored, too */

int64_t offsets_moment_interval_us(const struct offsets_job *offsets)
{
    const struct snapshots *snapshots = &offsets->snapshots;
    size_t size = snapshots->count ? snapshots->queue[snapshots->count - 1]->moment.n : 0;
    return max_i64(MOMENT_INTERVAL_US, (int64_t)size * 1000000 / MOMENT_BYTES_A_SECOND);
}

static void on_offsets_noted(struct link_job *job, void *, const void *message)
{
    const struct update_features_response *response = message;
    (void)link_job_check(job, response->error_code, "the controller here", SLICE_NULL);
}

static void send_offsets_note(struct link_job *job, Skiff__LinkAhead *ahead, Skiff__LinkMoment *moment)
{
    Skiff__LinkChange *change = PB_NEW(&job->arena, link_change);
    change->action = LINK_NOTE_OFFSETS;
    change->name = job->link->options->name;
    change->ahead = ahead;
    change->moment = moment;
    struct update_features_request request = {.timeout_ms = LINK_OWN_CALL_MS, .skiff_link = pb_pack_in(&job->arena, &change->base)};
    link_job_call_own(job, job->link->links->node_id, PRIVATE_API_CHANGE_LINK, 0, &request, on_offsets_noted, NULL);
}

static bool has_topics_of(const Skiff__LinkMoment *moment, const struct snapshot *snapshot)
{
    size_t count = 0;
    MAP_FOR_EACH (&snapshot->topics, const struct snapshot_topic, topic) count += topic->role == SNAPSHOT_LISTED;
    for (size_t i = 0; i < moment->n_topics; i++) {
        const struct snapshot_topic *topic = map_get(&snapshot->topics, slice_str(moment->topics[i]->name));
        if (!topic || topic->role != SNAPSHOT_LISTED || !slice_equal(pb_slice(moment->topics[i]->id), MAP_KEY(&topic->id))) return false;
    }
    return count == moment->n_topics;
}

/* NULL: none is due. A failover notices a copy that was deleted here by its id in the newest moment, so new topics must get into one. */
static const struct snapshot *choose_due_snapshot(struct offsets_job *offsets, const Skiff__LinkMoment *newest)
{
    const struct snapshot *fitting = offsets->choice.fitting;
    int64_t now_us = link_now_us(offsets->job.link);
    if (offsets->choice.exact) offsets->exact_reached_us = now_us;
    if (offsets->choice.exact || !fitting) return offsets->choice.exact;
    bool is_exact_late = offsets->transaction_rights != RIGHTS_GRANTED ||
                         now_us - offsets->exact_reached_us > EXACT_WAIT_US + offsets_moment_interval_us(offsets);
    bool is_due = is_exact_late && now_us - offsets->stored_us >= offsets_moment_interval_us(offsets);
    return is_due || !newest || !has_topics_of(newest, fitting) ? fitting : NULL;
}

/* NULL: there is nothing new to store. */
static Skiff__LinkMoment *make_due_moment(struct offsets_job *offsets)
{
    struct link_job *job = &offsets->job;
    Skiff__LinkMoment *newest = link_newest_moment(job->link->links->options.image, job->link->options->name, &job->arena);
    const struct snapshot *snapshot = offsets->stored = choose_due_snapshot(offsets, newest);
    if (!snapshot) return NULL;
    offsets->stored_us = link_now_us(job->link);
    if (newest && newest->is_exact >= snapshot->is_exact) {
        newest->wall_ms = newest->is_exact = 0;
        if (slice_equal(pb_pack_in(&job->arena, &newest->base), snapshot->moment)) return NULL;
    }
    Skiff__LinkMoment *moment = pb_unpack_in(&job->arena, &skiff__link_moment__descriptor, snapshot->moment);
    ASSERT(moment);
    moment->wall_ms = snapshot->wall_ms;
    moment->is_exact = snapshot->is_exact;
    return moment;
}

/* Returns the names in `first` and in `second`. */
static Skiff__LinkAhead *join_ahead(struct offsets_job *offsets, const Skiff__LinkAhead *first, const Skiff__LinkAhead *second)
{
    Skiff__LinkAhead *both = PB_NEW(&offsets->job.arena, link_ahead);
    both->generation = offsets->generation;
    link_ahead_add(both, first->topics, first->n_topics, &offsets->job.arena);
    link_ahead_add(both, second->topics, second->n_topics, &offsets->job.arena);
    return both;
}

static Skiff__LinkAhead *read_stored_ahead(struct link_job *job)
{
    Skiff__LinkAhead *stored = link_ahead_read(job->link->links->options.image, job->link->options->name, &job->arena);
    if (stored->generation != offsets_of(job)->generation) link_job_fail(job, "a log was cut meanwhile");
    return stored;
}

void offsets_note_choice(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    offsets->stored = offsets->choice.fitting;
    offsets_recall_share_groups(job);
    const Skiff__LinkAhead *stored = read_stored_ahead(job);
    Skiff__LinkAhead *both = join_ahead(offsets, stored, offsets->ahead);
    Skiff__LinkMoment *moment = offsets->is_too_large ? NULL : make_due_moment(offsets);
    if (moment && protobuf_c_message_get_packed_size(&moment->base) > LINK_MOMENT_BYTES_MAX) moment = NULL;
    if (!job->has_failed && (moment || both->n_topics > stored->n_topics)) send_offsets_note(job, both, moment);
}

void offsets_note_commit(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    if (!offsets->choice.offsets) return;
    const Skiff__LinkAhead *stored = read_stored_ahead(job);
    if (!job->has_failed && join_ahead(offsets, stored, offsets->ahead)->n_topics > offsets->ahead->n_topics)
        send_offsets_note(job, offsets->ahead, NULL);
}

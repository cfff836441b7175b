/* Promotions, failovers and drills, as the manual has them, each with its checks. See sites.h. */
#include "proto/records/record_batch.h"
#include "tests/sim/features/link/sites.h"

#define TRIES_UNDER_FAULTS 3

/* ---- promotions ---- */

static bool is_refused_for_losses(const struct sites *s)
{
    return strstr(s->output, "\"is_loss\":true") && strstr(s->output, "\"blockers\":[]");
}

static void delete_scratch_copy(struct sites *s)
{
    struct delete_topics_request deletion = {.topic_names = &SLICE_LITERAL(TOPIC_SCRATCH), .topic_names_count = 1, .timeout_ms = 1000};
    (void)site_request(s->standby, site_leader(s->standby, TOPIC_IN, 0), API_DELETE_TOPICS, 5, &deletion);
}

bool sites_try_command(struct sites *s, const char *words)
{
    if (sites_command(s, "%s", words)) return true;
    if (strstr(s->complaint, "run `skiff topic delete " TOPIC_SCRATCH "` first")) delete_scratch_copy(s);
    return false;
}

/* The operator does what the refusal advises. A copy with more partitions than the source's topic has to be deleted. */
static void repair_for_promotion(struct sites *s)
{
    char complaint[sizeof s->complaint];
    memcpy(complaint, s->complaint, sizeof complaint);
    bool must_go = strstr(s->output, "After `skiff topic delete " TOPIC_SCRATCH "`") != NULL;
    if (strstr(s->output, "`skiff link follow link --topic " TOPIC_SCRATCH "`") && !sites_command(s, "follow link --topic " TOPIC_SCRATCH))
        must_go |= strstr(s->complaint, "`skiff topic delete " TOPIC_SCRATCH "`") != NULL;
    if (!sites_command(s, "resync link")) must_go |= site_topic(s->active, TOPIC_SCRATCH) && strstr(s->complaint, TOPIC_SCRATCH);
    if (must_go) delete_scratch_copy(s);
    sites_pass(s, 3000);
    memcpy(s->complaint, complaint, sizeof complaint);
}

/* Of the site clients' topics, only one whose log start has moved here can lack records that no resync brings back. */
static bool are_losses_expected(const struct sites *s)
{
    size_t expected = 0;
    if (s->start_count > 1 && strstr(s->losses, " " TOPIC_PURGED " ")) expected += strlen(" " TOPIC_PURGED " ");
    if (s->standby->deleted_input > 0 && strstr(s->losses, " " TOPIC_IN " ")) expected += strlen(" " TOPIC_IN " ");
    return strlen(s->losses) == expected;
}

static bool try_promotion(struct sites *s, int *refusals)
{
    bool may_accept = *refusals > 1;
    if (sites_command(s, "promote link --json%s", may_accept ? " --accept-loss" : "")) {
        if (may_accept) sites_note_losses(s);
        if (s->active->fixture && !are_losses_expected(s))
            sites_fail(s, "X-VERDICT", "a promotion claims to lose something of%s", s->losses);
        return true;
    }
    *refusals += is_refused_for_losses(s);
    repair_for_promotion(s);
    return false;
}

void sites_promote(struct sites *s)
{
    bool is_promoted = false;
    int refusals = 0;
    *s->losses = '\0';
    for (int i = 0; s->injects && !is_promoted && i < TRIES_UNDER_FAULTS; i++) {
        is_promoted = sites_command(s, "promote link");
        sites_pass(s, 1000);
    }
    sites_calm(s);
    char *said = !is_promoted && !s->is_writing && sites_command(s, "promote link --dry-run --json") ? mem_strdup(s->output) : NULL;
    if (said && !strstr(said, "\"verdict\":")) {
        mem_free(said);
        said = NULL;
    }
    if (!is_promoted) SITES_AWAIT(s, "N-STUCK", try_promotion(s, &refusals));
    if (said && !s->active->cluster) sites_check_verdict(s, said);
    mem_free(said);
    sites_check_promoted(s);
    *(*s->losses ? &s->counts.accepted_losses : &s->counts.whole_promotions) += 1;
}

/* ---- failovers ---- */

/* An exact failover needs a stored moment, which a new link, a resync or compaction may have taken away. */
static bool is_exact_possible(struct sites *s)
{
    return !s->has_two_histories && prng_chance(&s->prng, 1, 2) && sites_command(s, "failover link --exact --dry-run");
}

void sites_fail_over(struct sites *s)
{
    bool is_previewed = s->lost && prng_chance(&s->prng, 1, 2);
    if (is_previewed) {
        sites_calm(s);
        sites_pass(s, 6000); /* the link's last round ends */
    }
    bool is_exact = is_exact_possible(s), is_done = false;
    const char *words = is_exact ? "failover link --exact" : "failover link";
    char *said = is_previewed && sites_command(s, "%s --dry-run --json", words) ? mem_strdup(s->output) : NULL;
    for (int i = 0; is_exact && !is_done && i < TRIES_UNDER_FAULTS; i++) {
        if (i == TRIES_UNDER_FAULTS - 1) sites_calm(s);
        is_done = sites_command(s, "%s", words);
    }
    if (said && is_exact && !is_done) sites_fail(s, "X-VERDICT", "the dry run has passed, and then: %s", s->complaint);
    if (!is_done) sites_insist(s, "failover link", NULL);
    sites_calm(s);
    if (said) sites_check_verdict(s, said);
    mem_free(said);
    if (is_done) sites_check_exact(s);
    s->counts.exact_failovers += is_done;
}

/* ---- drills ---- */

/* The drill's consumer reads all that is here. A later failover must not count that as done. */
static void play_at_standby(struct sites *s, const char *value)
{
    struct offset_commit_request_partitions offset = {.committed_leader_epoch = -1};
    struct offset_commit_request_topics topic = {.name = SLICE_LITERAL(TOPIC_IN), .partitions = &offset, .partitions_count = 1};
    struct offset_commit_request commit;
    struct buf *batch = batch_of_value(1, env_wall_ms(s->clients.env), value);
    struct produce_request_partition_data partition = {.records = buf_slice(batch)};
    struct produce_request_topic_data written = {.name = SLICE_LITERAL(TOPIC_IN), .partition_data = &partition, .partition_data_count = 1};
    struct produce_request produce = {.acks = -1, .timeout_ms = 1000, .topic_data = &written, .topic_data_count = 1};
    (void)site_request(s->standby, site_leader(s->standby, TOPIC_IN, 0), API_PRODUCE, 9, &produce);
    buf_unref(batch);
    if (!site_try_offset(s->standby, TOPIC_IN, 0, LIST_OFFSETS_LATEST, &offset.committed_offset)) return;
    CODEC_INIT(offset_commit_request, &commit);
    commit.group_id = SLICE_LITERAL(PIPELINE);
    commit.topics = &topic;
    commit.topics_count = 1;
    SITE_EACH(node, s->standby)(void) site_request(s->standby, node, API_OFFSET_COMMIT, 8, &commit);
}

void sites_drill(struct sites *s)
{
    bool injects = s->injects;
    seed_tell(s->run, "drill at %lld ms", (long long)sim_now_us(s->sim) / SIM_MS);
    s->counts.drills++;
    sites_fail_over(s);
    if (!s->has_two_histories && site_topic(s->standby, TOPIC_IN)) sites_check_acked(s, true);
    sites_check_failover(s);
    if (prng_chance(&s->prng, 2, 3)) play_at_standby(s, "drill");
    s->injects = injects;
    sites_insist(s, "follow link", NULL);
}

static bool has_input_in_sync(const struct sites *s)
{
    const struct image_topic *topic = site_topic(s->standby, TOPIC_IN);
    return topic && topic->partitions[0].isr_count == SITE_NODES;
}

void sites_miss_cut(struct sites *s)
{
    seed_tell(s->run, "a missed cut at %lld ms", (long long)sim_now_us(s->sim) / SIM_MS);
    sites_fail_over(s);
    for (int64_t count = prng_range(&s->prng, 1, 10); count > 0; count--) play_at_standby(s, "drill");
    sites_pass(s, prng_range(&s->prng, 1000, 10000));
    sim_node_crash(s->standby->nodes[prng_below(&s->prng, SITE_NODES)].host.node, SIM_CRASH_PROCESS);
    SITES_AWAIT(s, "N-STUCK", sites_try_command(s, "follow link"));
    sites_pass(s, prng_range(&s->prng, 0, 2000));
    SITES_AWAIT(s, "N-STUCK", sites_command(s, "failover link"));
    play_at_standby(s, "after the cut");
    struct site_records *written = sites_read(s, s->standby, TOPIC_IN, 0);
    sites_calm(s);
    SITES_AWAIT(s, "N-STUCK", has_input_in_sync(s));
    sites_check_unchanged(s, TOPIC_IN, written);
    mem_free(written);
    sites_insist(s, "follow link", NULL);
    sites_settle(s);
}

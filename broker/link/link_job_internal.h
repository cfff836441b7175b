/* Periodic work with both clusters, as rounds of steps. A step sends any number of requests, whose handlers may send more. The next step
 * begins when all are answered. A failure ends the round. */
#ifndef SKIFF_BROKER_LINK_LINK_JOB_INTERNAL_H
#define SKIFF_BROKER_LINK_LINK_JOB_INTERNAL_H

#include "broker/link/link_internal.h"
#include "proto/codec_build.h"

#define JOB_NOTES_MAX 20

struct link_job;
typedef void link_step_fn(struct link_job *job);
/* A response of the source lives until the end of the round, one of this cluster during the call. */
typedef void link_response_fn(struct link_job *job, void *context, const void *response);

struct link_job {
    /* The owner sets these, and leaves the rest zero. */
    struct link *link;
    const char *subject;
    link_step_fn *const *steps; /* ends with NULL */
    int64_t interval_us;

    struct arena arena;        /* of this round */
    int64_t round_us, step_us; /* when they began */
    int64_t hurry_until_us;

    size_t step;
    struct list calls;
    struct checked_broker *checked; /* of the source: those whose identity the calls under way have asked for */
    struct env_timer timer;
    int64_t repeat_us, waited_us;
    bool is_resting, has_failed;
    char problem[LINK_PROBLEM_MAX];
    Skiff__LinkSyncStatus findings; /* of this round, in its arena */
    Skiff__LinkSyncStatus *shown;   /* those of the last one */
};

void link_job_start(struct link_job *job);
void link_job_stop(struct link_job *job);
void link_job_hurry(struct link_job *job);
void link_job_describe(const struct link_job *job, struct arena *arena, Skiff__LinkSyncStatus *status);

/* ---- for steps and handlers ---- */

void link_job_fail(struct link_job *job, const char *format, ...) PRINTF_LIKE(2, 3);
/* Fails the round unless `error` is 0, and returns whether it is. */
bool link_job_check(struct link_job *job, enum kafka_error error, const char *what, struct slice name);
/* Something is not copied, so the link is not healthy. The round goes on. */
void link_job_add_problem(struct link_job *job, struct slice text);
/* A remark for the status. The round goes on. */
void link_job_note(struct link_job *job, struct slice text);
/* The same, unless `error` is 0. */
void link_job_note_error(struct link_job *job, const char *what, enum kafka_error error, struct slice message);
/* Runs this step again after a moment. */
void link_job_repeat(struct link_job *job);

void link_job_call_source(struct link_job *job, int32_t broker_id, int16_t api_key, int16_t version_max, const void *request,
                          link_response_fn *handle, void *context);
void link_job_call_own(struct link_job *job, int32_t broker_id, int16_t api_key, int16_t version, const void *request,
                       link_response_fn *handle, void *context);
static inline const struct source_view *link_job_view(const struct link_job *job) { return &job->link->source.view; }
int32_t link_job_any_broker(const struct link_job *job);

/* A step: makes the findings of this round those of the status. */
void link_job_publish(struct link_job *job);
/* A step: waits for metadata of the source that is newer than the steps before. */
void link_job_await_metadata(struct link_job *job);
/* The rights to write that a link has lately removed here, for the status. The owner sets up the arena, and frees it. */
struct withdrawn_acls {
    struct arena arena;
    struct acl items[JOB_NOTES_MAX];
    size_t count;
    int64_t until_us;
};
/* For a step: makes the link's ACLs follow the source's. */
void link_job_copy_acls(struct link_job *job, struct withdrawn_acls *withdrawn);
/* A step that needs no source: narrows the link's copies of ACLs that cover a topic of this cluster's own. */
void link_job_narrow_acls(struct link_job *job);
/* Sends ListOffsets for all partitions of the source's topics that `is_wanted` selects, except those without a leader. */
void link_job_list_offsets(struct link_job *job, bool (*is_wanted)(const struct link_topic *topic), int64_t timestamp,
                           link_response_fn *handle);

#endif

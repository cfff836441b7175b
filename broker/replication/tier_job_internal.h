/* A job of a keeper, for replica_tier_job.c and replica_tier_resume.c. A function that ends the job frees it. */
#ifndef SKIFF_BROKER_REPLICATION_TIER_JOB_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_TIER_JOB_INTERNAL_H

#include "broker/replication/tier_internal.h"
#include "broker/storage/tier/tier_rebuild.h"

#define TIER_IS_AHEAD                                                                                                                      \
    "the object store has a later history than this cluster's metadata, so nothing is copied or deleted. Another cluster with this id "    \
    "uses the store, or this one was started from old copies of its directories: see docs/operate/tiered-storage.md#who-owns-the-store"

typedef void tier_step_fn(struct tier_job *job);

struct tier_job {
    struct tier_keeper *keeper;
    struct store_call call;
    tier_step_fn *then;            /* follows when the call has succeeded */
    tier_step_fn *when_denied;     /* optional: follows at once when the store forbids the call */
    tier_step_fn *when_unreadable; /* optional: the same when the object is missing or too short */
    uint32_t attempts;
    struct env_timer again;
    struct buf *body;
    struct tier_objects listed;
    tier_step_fn *when_listed;
    struct tier_name name; /* of the manifest that is read or written */
    size_t deleted_count;
    struct removal_permit permit; /* for the garbage */
    struct plog_export *export;
    Skiff__TierSegment segment;
    bool is_verified;        /* the store has refused each probe so far */
    bool is_list_denied;     /* `listed` says nothing about what the store lacks */
    bool is_store_ahead;     /* it has a newer manifest that is not from before `skiff recover` */
    struct tier_found found; /* for a new manifest, from the objects before listed_at */
    size_t listed_at;
    struct tier_found_walk doubled; /* the segment whose chunks are read; `body` has its index */
    size_t chunk;
    uint32_t chunk_crc;
};

static inline struct replica_tier *tier_of_job(const struct tier_job *job) { return job->keeper->tier; }
static inline struct env *tier_job_env(const struct tier_job *job) { return tier_of_job(job)->tiers->manager->env; }

/* ---- replica_tier_job.c ---- */

void tier_job_end(struct tier_job *job, bool has_failed);
void tier_job_fail(struct tier_job *job, const char *reason);
/* A call that keeps failing ends the job. */
void tier_job_call(struct tier_job *job, struct store_call call, struct tier_object object, tier_step_fn *then);
/* Repeats the last call after a pause. False: it has had all its attempts. */
bool tier_job_call_again(struct tier_job *job);
/* Adds the partition's objects to job->listed. */
void tier_job_list(struct tier_job *job, tier_step_fn *then);
/* These three end the job with a proposal: of keeper->next, of these bytes (whose reference is taken over), and of the current manifest
 * with a segment added, or none. */
void tier_job_propose_held(struct tier_job *job);
void tier_job_put_manifest(struct tier_job *job, struct buf *bytes);
void tier_job_store_manifest(struct tier_job *job, int64_t end, Skiff__TierSegment *segment);

/* ---- replica_tier_resume.c ---- */

void tier_job_resume(struct tier_job *job);

#endif

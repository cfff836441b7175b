/* One run of a backup or a restore: its options, its memory, why it failed, and its questions to the cluster. Main thread.
 *
 * A step is a function that asks the cluster something and uses the answer. job_run() repeats it while leaders change, so a step must be
 * safe to repeat. Answers and job_scratch() are freed after each attempt: memory does not grow with the records. */
#ifndef SKIFF_BROKER_CLI_BACKUP_JOB_H
#define SKIFF_BROKER_CLI_BACKUP_JOB_H

#include "broker/cli/backup/backup.h"
#include "broker/client/admin.h"
#include "gen/kmsg.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/errors.h"

struct job {
    const struct backup_options *options;
    struct arena arena; /* lives as long as the job */
    struct client *client;
    struct store_reader *store; /* NULL: the source is no object store */
    uint64_t connects;          /* how often the brokers were looked up */
    const char *cluster_id;
    int32_t incomplete_count;            /* partitions that are known to lack records, and are restored all the same */
    bool wants_all_schemas;              /* SCHEMAS_TOPIC was chosen itself, and not only for the records of other topics */
    bool has_transactions;               /* records of committed transactions were read */
    bool may_split_transactions;         /* the source of the records may have only some partitions' part of a transaction */
    struct progress *progress;           /* of the topic that is being copied or checked, or NULL */
    int64_t offsets_done, offsets_total; /* of its finished partitions, and of all */
    char reason[1024];
};

void job_init(struct job *job, const struct backup_options *options);
void job_deinit(struct job *job);
/* Sets the reason, which may be among the arguments. Their control characters become '?'. Returns false. */
bool job_fail(struct job *job, const char *format, ...) PRINTF_LIKE(2, 3);
/* A copy without characters that could control a terminal: in job_scratch(), or in the job's arena before job_connect(). */
const char *job_printable(struct job *job, struct slice text);

/* Prints the last line of a job that has succeeded. */
void job_print_done(const struct job *job, const char *message);

/* ---- steps ---- */

enum attempt { ATTEMPT_DONE, ATTEMPT_AGAIN, ATTEMPT_FAILED };
typedef enum attempt job_step_fn(struct job *job, void *context);

bool job_connect(struct job *job);
/* Returns false if the step failed, or was not done within the timeout of the options. */
bool job_run(struct job *job, job_step_fn *step, void *context);
struct arena *job_scratch(struct job *job);
/* What follows from an error code in an answer. Sets the reason; `message` may be null. */
enum attempt job_judge(struct job *job, enum kafka_error error, struct slice message);
/* These two set the reason and return ATTEMPT_AGAIN and ATTEMPT_FAILED. */
#define JOB_AGAIN(job, ...)   (job_fail(job, __VA_ARGS__), ATTEMPT_AGAIN)
#define JOB_GIVE_UP(job, ...) (job_fail(job, __VA_ARGS__), ATTEMPT_FAILED)
/* What follows from the result of a function of admin.h. Sets the reason. */
enum attempt job_outcome(struct job *job, enum kafka_error error);

/* ---- leaders, for steps. False: the reason is set, and the step returns ATTEMPT_AGAIN. ---- */

/* Who leads the partitions of one topic. */
struct topic_route {
    const char *name;
    struct uuid id;
    int32_t count;
    struct partition_leader *leaders;
    uint64_t connects; /* of the job when the leaders were looked up */
};
struct topic_route topic_route_make(struct arena *arena, const char *name, struct uuid id, int32_t count);
/* Makes sure that route->leaders[partition] names a broker. */
bool job_find_leader(struct job *job, struct topic_route *route, int32_t partition);
/* Asks the leader of a partition for OFFSETS_EARLIEST or OFFSETS_LATEST. */
enum attempt job_ask_offset(struct job *job, struct topic_route *route, int32_t index, int64_t which, int64_t *offset);

#endif

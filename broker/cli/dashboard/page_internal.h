/* The request that a worker answers (page_order.h), and what its routes share. A route either writes its JSON or calls page_fail(). */
#ifndef SKIFF_BROKER_CLI_DASHBOARD_PAGE_INTERNAL_H
#define SKIFF_BROKER_CLI_DASHBOARD_PAGE_INTERNAL_H

#include "broker/client/cluster_view.h"
#include "broker/client/group_questions.h"
#include "broker/client/terminal.h"
#include "broker/http/page_order.h"
#include "proto/errors.h"

#define PAGE_QUESTION_MS 2000 /* for a question that a broker answers from memory */
#define PAGE_RECORDS_MS  6000 /* for one that needs disks */
#define PAGE_WORK_MS     5000 /* then a scan or a long list ends with what it has */

struct page_parameter {
    struct slice name, value;
};
struct page_job {
    struct page_order order;
    struct page_parameter parameters[PAGE_PARAMETERS_MAX];
    struct slice body;
    struct json json;
    unsigned status;
    char error[1024];
    struct client *client; /* after page_connect() */
    struct arena *arena;   /* the client's */
    bool lacks_brokers;    /* some count as alive, but do not answer */
    bool lacks_login;
};

#define ROUTE(method, path, access, function, parameters) void function(struct page_job *job);
#include "broker/http/routes.def"
#undef ROUTE

/* ---- page_job.c ---- */

/* Makes the answer {"error": ...}. Returns false. */
bool page_fail(struct page_job *job, unsigned status, const char *format, ...) PRINTF_LIKE(3, 4);
/* Null: the request has no such parameter. */
struct slice page_parameter(const struct page_job *job, const char *name);
/* Leaves *number alone if the parameter is absent. Fails the job if it is not a number in the range. */
bool page_number(struct page_job *job, const char *name, int64_t least, int64_t most, int64_t *number);
/* Whether a list in the answer may get another element. */
bool page_has_room(void);

/* ---- page_client.c: a function that returns false has failed the job ---- */

/* Makes job->client, which knows only the brokers that answer now. */
bool page_connect(struct page_job *job, int64_t timeout_ms);
/* Connects, and loads the view with min.insync.replicas but without the quorum. */
bool page_load_view(struct page_job *job, struct cluster_view *view);
/* Connects, and makes a row with the leader for each partition of the topic that the path names. */
bool page_load_topic(struct page_job *job, struct group_rows *rows);
bool page_lacks_topic(struct page_job *job, struct slice topic);
/* Drops all rows of a topic but one. */
void page_keep_partition(struct group_rows *rows, size_t partition);
/* Gives LEADER_NONE to the rows whose leader does not answer, so that no question waits for it. */
void page_skip_silent_leaders(const struct page_job *job, struct group_rows *rows);
/* Sets `start` and `end` in the rows whose leader answers. */
void page_measure_logs(struct page_job *job, struct group_rows *rows);
/* A clock for deadlines. */
int64_t page_now_ms(const struct page_job *job);

/* ---- page_groups.c ---- */

struct page_laggards {
    int64_t count;
    struct slice worst;
    int64_t worst_lag;
    size_t worst_uncommitted; /* partitions */
    const char *rebalancing;  /* a sentence about one such group, or NULL */
};
/* The groups that are more than `lag_max` records behind, as far as a short look finds them. */
struct page_laggards page_find_laggards(struct page_job *job, int64_t lag_max);

/* ---- page_links.c ---- */

/* NULL: client_reason() says why. */
const struct link_view *page_load_links(struct page_job *job, size_t *count);

/* ---- page_problems.c ---- */

#define PAGE_LAG_MAX 100000
/* Writes "problems". `vitals` has an element for each node. A view without nodes means that no broker answers, and job->error says why. */
void page_put_problems(struct page_job *job, const struct cluster_view *view, const struct api_versions_response *vitals,
                       const struct page_laggards *laggards);

#endif

/* Threads that wait for the system so that the loop need not. The mutex guards the queue. */
#include "common/array.h"
#include "common/io/io_internal.h"
#include "common/os/os.h"

#include <pthread.h>
#include <signal.h>

#define THREAD_PAUSE_MS   5
#define THREAD_PAUSES_MAX 1000

static void lane_thread(void *arg)
{
    struct lane *lane = arg;
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    os_name_thread(lane->name);
    uv_mutex_lock(&lane->mutex);
    for (;;) {
        while (list_is_empty(&lane->jobs) && !lane->is_stopping) {
            lane->idle++;
            uv_cond_wait(&lane->wake, &lane->mutex);
            lane->idle--;
        }
        if (lane->is_stopping) break;
        struct list_node *node = list_pop_front(&lane->jobs);
        ASSERT(node != NULL);
        lane->waiting--;
        struct lane_job *job = CONTAINER_OF(node, struct lane_job, node);
        uv_mutex_unlock(&lane->mutex);
        job->run(job);
        io_finish_job(lane->io, job);
        uv_mutex_lock(&lane->mutex);
    }
    uv_mutex_unlock(&lane->mutex);
}

void lane_init(struct lane *lane, struct io *io, const char *name, unsigned thread_max)
{
    *lane = (struct lane){.io = io, .name = name, .thread_max = thread_max};
    ASSERT(thread_max <= ARRAY_COUNT(lane->threads));
    int failed = uv_mutex_init(&lane->mutex) || uv_cond_init(&lane->wake);
    ASSERT(!failed);
    list_init(&lane->jobs);
}

/* A large commit may have taken the last threads that the system allows, for a moment. Only a lane's first thread must wait for one. */
static bool start_lane_thread(struct lane *lane, unsigned place)
{
    for (int pauses = 0; uv_thread_create(&lane->threads[place], lane_thread, lane) != 0; pauses++) {
        if (place > 0) return false;
        ASSERT(pauses < THREAD_PAUSES_MAX);
        uv_sleep(THREAD_PAUSE_MS);
    }
    return true;
}

void lane_submit(struct lane *lane, struct lane_job *job)
{
    uv_mutex_lock(&lane->mutex);
    list_push_back(&lane->jobs, &job->node);
    lane->waiting++;
    /* A thread that was woken counts as idle until it runs, and will take one job. So a new thread is needed only for more jobs than that.
     */
    bool wants_thread = lane->waiting > lane->idle && lane->thread_count < lane->thread_max;
    unsigned place = lane->thread_count;
    if (wants_thread) lane->thread_count++;
    uv_mutex_unlock(&lane->mutex);
    if (!wants_thread) {
        uv_cond_signal(&lane->wake);
        return;
    }
    if (!start_lane_thread(lane, place)) {
        uv_mutex_lock(&lane->mutex);
        lane->thread_count--;
        uv_mutex_unlock(&lane->mutex);
        uv_cond_signal(&lane->wake);
    }
}

void lane_drain(struct lane *lane)
{
    uv_mutex_lock(&lane->mutex);
    lane->is_stopping = true;
    uv_cond_broadcast(&lane->wake);
    uv_mutex_unlock(&lane->mutex);
    for (unsigned i = 0; i < lane->thread_count; i++) uv_thread_join(&lane->threads[i]);
    for (struct list_node *node; (node = list_pop_front(&lane->jobs));) {
        struct lane_job *job = CONTAINER_OF(node, struct lane_job, node);
        job->finish(job, false);
    }
    lane->thread_count = lane->waiting = 0;
    lane->is_stopping = false;
}

void lane_deinit(struct lane *lane)
{
    uv_cond_destroy(&lane->wake);
    uv_mutex_destroy(&lane->mutex);
}

#include "broker/cli/command/progress.h"

#include "common/charset.h"
#include "common/mem.h"
#include "common/str.h"

#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

#define SECOND_NS     1000000000
#define FILE_PERIOD_S 10
#define ERASE_LINE    "\r\033[K"

struct progress {
    char text[160]; /* under the mutex */
    _Atomic int64_t done, total;
    _Atomic bool shows_time_left;
    pthread_t thread;
    bool has_thread;
    pthread_mutex_t mutex;
    uv_cond_t ended;
    bool is_ended; /* under the mutex */
};

static void draw_progress_line(struct progress *progress, int seconds, bool is_terminal)
{
    char count[64] = "", left[64] = "";
    long long done = atomic_load(&progress->done), total = atomic_load(&progress->total);
    if (total > 0)
        (void)snprintf(count, sizeof count, ": %lld of %lld", done, total);
    else if (done > 0)
        (void)snprintf(count, sizeof count, ": %lld", done);
    if (done > 0 && total > done && atomic_load(&progress->shows_time_left)) {
        double left_s = (double)seconds * (double)(total - done) / (double)done;
        (void)snprintf(left, sizeof left, left_s < 120 ? ", about %.0f s left" : ", about %.0f min left",
                       left_s < 120 ? left_s : left_s / 60);
    }
    (void)fprintf(stderr, is_terminal ? ERASE_LINE "%s%s (%d s%s)" : "%s%s (%d s%s)\n", progress->text, count, seconds, left);
}

static void *run_progress_thread(void *user)
{
    struct progress *progress = user;
    bool is_terminal = isatty(STDERR_FILENO);
    int seconds = 0;
    (void)pthread_mutex_lock(&progress->mutex);
    while (!progress->is_ended) {
        if (uv_cond_timedwait(&progress->ended, &progress->mutex, SECOND_NS) == 0) continue;
        if (++seconds % FILE_PERIOD_S == 0 || is_terminal) draw_progress_line(progress, seconds, is_terminal);
    }
    (void)pthread_mutex_unlock(&progress->mutex);
    if (is_terminal && seconds) (void)fputs(ERASE_LINE, stderr);
    return NULL;
}

struct progress *progress_begin(const char *format, ...)
{
    struct progress *progress = mem_alloc(sizeof *progress);
    sigset_t all, before;
    STR_FORMAT_ARGUMENTS(progress->text, format);
    (void)pthread_mutex_init(&progress->mutex, NULL);
    (void)uv_cond_init(&progress->ended);
    /* The thread inherits the mask: signals must interrupt the command, not the drawing. */
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    progress->has_thread = pthread_create(&progress->thread, NULL, run_progress_thread, progress) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return progress;
}

void progress_say(struct progress *progress, const char *format, ...)
{
    va_list arguments;
    if (!progress) return;
    va_start(arguments, format);
    (void)pthread_mutex_lock(&progress->mutex);
    (void)vsnprintf(progress->text, sizeof progress->text, format, arguments);
    charset_make_printable((uint8_t *)progress->text, strlen(progress->text));
    (void)pthread_mutex_unlock(&progress->mutex);
    va_end(arguments);
}

void progress_update(struct progress *progress, int64_t done, int64_t total)
{
    if (!progress) return;
    atomic_store_explicit(&progress->done, done, memory_order_relaxed);
    atomic_store_explicit(&progress->total, total, memory_order_relaxed);
}

void progress_show_time_left(struct progress *progress)
{
    if (progress) atomic_store(&progress->shows_time_left, true);
}

void progress_end(struct progress *progress)
{
    if (!progress) return;
    (void)pthread_mutex_lock(&progress->mutex);
    progress->is_ended = true;
    (void)pthread_cond_signal(&progress->ended);
    (void)pthread_mutex_unlock(&progress->mutex);
    if (progress->has_thread) (void)pthread_join(progress->thread, NULL);
    (void)pthread_cond_destroy(&progress->ended);
    (void)pthread_mutex_destroy(&progress->mutex);
    mem_free(progress);
}

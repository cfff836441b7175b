#include "broker/process/service_manager.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/io/io.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/os/os.h"
#include "common/str.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#define LOOPS_MAX     (SHARDS_MAX + 1)
#define PERIOD_MIN_US 10000 /* also the period until READY=1, for which somebody waits */
#define PERIOD_MAX_US 1000000
#define STATUS_MAX    (SERVICE_REASON_MAX + 32)

struct watched_loop {
    struct service_manager *manager;
    const char *name;
    struct env *env;
    struct env_timer timer; /* the loop's thread */
    service_serves_fn *serves;
    void *user;
    bool has_turned; /* since the last WATCHDOG=1 */
};

struct service_manager {
    int socket;
    struct sockaddr_un address;
    socklen_t address_size;
    int64_t watchdog_us; /* 0: there is no watchdog */
    struct logger logger;
    uv_thread_t thread;
    uv_cond_t changed;
    uv_mutex_t mutex; /* guards everything below */
    struct watched_loop loops[LOOPS_MAX];
    size_t loop_count;
    enum service_phase phase;
    int64_t phase_began_us, fed_us;
    char reason[SERVICE_REASON_MAX], sent_status[STATUS_MAX];
    bool is_serving, is_ending;
    bool has_sent_ready, has_sent_stopping, has_logged_failure;
    const struct watched_loop *logged_stall;
};

static int64_t service_clock_us(void) { return (int64_t)(uv_hrtime() / 1000); }

static int64_t service_period_us(const struct service_manager *manager)
{
    if (!manager->has_sent_ready) return PERIOD_MIN_US;
    return manager->watchdog_us ? max_i64(PERIOD_MIN_US, min_i64(manager->watchdog_us / 8, PERIOD_MAX_US)) : PERIOD_MAX_US;
}

/* ---- messages: the sending thread, with the mutex ------------------------------------------------------------------- */

/* Never waits, because the loops need the mutex. What could not be sent is sent again in the next period. */
static bool notify_manager(struct service_manager *manager, const char *text)
{
    const struct sockaddr *to = (const struct sockaddr *)&manager->address;
    if (sendto(manager->socket, text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL, to, manager->address_size) >= 0) return true;
    if (errno == EAGAIN || manager->has_logged_failure) return false;
    manager->has_logged_failure = true;
    log_line(&manager->logger, LOG_WARN, "server", "cannot reach the service manager at NOTIFY_SOCKET: %s: it may kill this node",
             strerror(errno));
    return false;
}

static void notify_status(struct service_manager *manager)
{
    static const char *const phases[] = {
        [SERVICE_RECOVERING] = "not serving: recovering the logs", [SERVICE_RUNNING] = "serving", [SERVICE_STOPPING] = "stopping"};
    char status[STATUS_MAX];
    if (manager->phase == SERVICE_RUNNING && !manager->is_serving)
        (void)snprintf(status, sizeof status, "STATUS=not serving: %s", manager->reason);
    else
        (void)snprintf(status, sizeof status, "STATUS=%s", phases[manager->phase]);
    if (strcmp(status, manager->sent_status) != 0 && notify_manager(manager, status)) memcpy(manager->sent_status, status, sizeof status);
}

static bool is_start_over(const struct service_manager *manager, int64_t now_us)
{
    bool has_waited = now_us - manager->phase_began_us >= (int64_t)SERVICE_PEERS_WAIT_MS * 1000;
    return manager->phase == SERVICE_RUNNING && (manager->is_serving || has_waited);
}

/* A stopping node ends its loops on purpose. The manager has a time limit of its own for that. */
static const struct watched_loop *find_stalled_loop(const struct service_manager *manager)
{
    for (size_t i = 0; manager->phase != SERVICE_STOPPING && i < manager->loop_count; i++)
        if (!manager->loops[i].has_turned) return &manager->loops[i];
    return NULL;
}

static void feed_watchdog(struct service_manager *manager, int64_t now_us)
{
    const struct watched_loop *stalled = find_stalled_loop(manager);
    if (!stalled) {
        (void)notify_manager(manager, "WATCHDOG=1");
        for (size_t i = 0; i < manager->loop_count; i++) manager->loops[i].has_turned = false;
        manager->fed_us = now_us;
        manager->logged_stall = NULL;
    } else if (stalled != manager->logged_stall && now_us - manager->fed_us > manager->watchdog_us / 2) {
        manager->logged_stall = stalled;
        log_line(&manager->logger, LOG_ERROR, "server",
                 "the %s loop has stalled for %lld ms, and the watchdog kills this node after %lld ms: look for a disk that hangs",
                 stalled->name, (long long)(now_us - manager->fed_us) / 1000, (long long)manager->watchdog_us / 1000);
    }
}

static void notify_until_end(void *argument)
{
    struct service_manager *manager = argument;
    uv_mutex_lock(&manager->mutex);
    for (;;) {
        int64_t now_us = service_clock_us();
        notify_status(manager);
        if (!manager->has_sent_ready && is_start_over(manager, now_us)) {
            manager->has_sent_ready = notify_manager(manager, "READY=1");
            manager->fed_us = now_us;
        }
        if (!manager->has_sent_stopping && manager->phase == SERVICE_STOPPING)
            manager->has_sent_stopping = notify_manager(manager, "STOPPING=1");
        if (manager->is_ending) break;
        if (manager->has_sent_ready && manager->watchdog_us) feed_watchdog(manager, now_us);
        (void)uv_cond_timedwait(&manager->changed, &manager->mutex, (uint64_t)service_period_us(manager) * 1000);
    }
    uv_mutex_unlock(&manager->mutex);
}

/* ---- the loops ----------------------------------------------------------------------------------------------------- */

static void on_watched_turn(struct env_timer *timer, int64_t now_us)
{
    struct watched_loop *loop = CONTAINER_OF(timer, struct watched_loop, timer);
    struct service_manager *manager = loop->manager;
    uv_mutex_lock(&manager->mutex);
    loop->has_turned = true;
    if (loop->serves) manager->is_serving = loop->serves(loop->user, manager->reason);
    env_timer_set(loop->env, timer, now_us + service_period_us(manager));
    uv_mutex_unlock(&manager->mutex);
}

void service_manager_watch(struct service_manager *manager, const char *name, struct env *env, service_serves_fn *serves, void *user)
{
    if (!manager) return;
    uv_mutex_lock(&manager->mutex);
    ASSERT(manager->loop_count < LOOPS_MAX);
    struct watched_loop *loop = &manager->loops[manager->loop_count++];
    *loop = (struct watched_loop){.manager = manager, .name = name, .env = env, .serves = serves, .user = user};
    env_timer_init(&loop->timer, on_watched_turn);
    env_timer_set(env, &loop->timer, env_now_us(env));
    uv_mutex_unlock(&manager->mutex);
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static int64_t number_in_variable(const char *variable, int64_t otherwise)
{
    const char *text = getenv(variable);
    int64_t number = 0;
    return text && str_parse_i64(slice_str(text), &number) && number > 0 ? number : otherwise;
}

/* `name` is a path, or @ and a name in the abstract namespace. */
static bool open_notify_socket(struct service_manager *manager, const char *name)
{
    size_t size = strlen(name);
    errno = EINVAL;
    if ((name[0] != '/' && name[0] != '@') || size >= sizeof manager->address.sun_path) return false;
    manager->address.sun_family = AF_UNIX;
    memcpy(manager->address.sun_path, name, size + 1);
    if (name[0] == '@') manager->address.sun_path[0] = '\0';
    manager->address_size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
    manager->socket = os_socket(AF_UNIX, SOCK_DGRAM, OS_BLOCKING);
    return manager->socket >= 0;
}

struct service_manager *service_manager_create(void)
{
    const char *name = getenv("NOTIFY_SOCKET");
    if (!name || !*name) return NULL;
    struct service_manager *manager = mem_alloc(sizeof *manager);
    *manager = (struct service_manager){.logger = io_stderr_logger(LOG_INFO), .reason = "starting"};
    if (!open_notify_socket(manager, name)) {
        log_line(&manager->logger, LOG_WARN, "server", "NOTIFY_SOCKET=%s cannot be used: %s: no service manager hears from this node", name,
                 strerror(errno));
        mem_free(manager);
        return NULL;
    }
    if (number_in_variable("WATCHDOG_PID", getpid()) == getpid()) manager->watchdog_us = number_in_variable("WATCHDOG_USEC", 0);
    int failed =
        uv_mutex_init(&manager->mutex) || uv_cond_init(&manager->changed) || uv_thread_create(&manager->thread, notify_until_end, manager);
    ASSERT(!failed);
    return manager;
}

void service_manager_enter(struct service_manager *manager, enum service_phase phase)
{
    if (!manager) return;
    uv_mutex_lock(&manager->mutex);
    manager->phase = phase;
    manager->phase_began_us = service_clock_us();
    uv_cond_signal(&manager->changed);
    uv_mutex_unlock(&manager->mutex);
}

void service_manager_destroy(struct service_manager *manager)
{
    if (!manager) return;
    uv_mutex_lock(&manager->mutex);
    manager->is_ending = true;
    uv_cond_signal(&manager->changed);
    uv_mutex_unlock(&manager->mutex);
    uv_thread_join(&manager->thread);
    for (size_t i = 0; i < manager->loop_count; i++) env_timer_clear(manager->loops[i].env, &manager->loops[i].timer);
    uv_cond_destroy(&manager->changed);
    uv_mutex_destroy(&manager->mutex);
    (void)close(manager->socket);
    mem_free(manager);
}

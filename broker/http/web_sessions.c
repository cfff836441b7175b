#include "broker/http/web_sessions.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/crypto/crypto.h"
#include "common/map.h"
#include "common/mem.h"

#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>

static void draw_session_secret(char secret[static SESSION_SECRET_CHARS + 1])
{
    uint8_t bytes[SESSION_SECRET_CHARS / 2];
    int failed = getentropy(bytes, sizeof bytes);
    ASSERT(!failed);
    for (size_t i = 0; i < sizeof bytes; i++) (void)snprintf(secret + 2 * i, 3, "%02x", bytes[i]);
}

static void drop_session(struct web_session **slot)
{
    if (!*slot) return;
    volatile char *password = (*slot)->login.password;
    for (size_t i = 0; i < sizeof(*slot)->login.password; i++) password[i] = 0;
    mem_free(*slot);
    *slot = NULL;
}

static void drop_expired_sessions(struct web_sessions *sessions, int64_t now_ms)
{
    for (struct web_session **slot = sessions->at; slot < sessions->at + SESSIONS_MAX; slot++)
        if (*slot && (now_ms - (*slot)->used_ms >= SESSION_IDLE_MS || now_ms - (*slot)->began_ms >= SESSION_LIFETIME_MS))
            drop_session(slot);
}

static struct web_session **choose_session_slot(struct web_sessions *sessions, const char *user)
{
    struct web_session **empty = NULL, **oldest = NULL, **oldest_of_user = NULL;
    size_t count_of_user = 0;
    for (struct web_session **slot = sessions->at; slot < sessions->at + SESSIONS_MAX; slot++) {
        if (!*slot) {
            empty = slot;
            continue;
        }
        if (!oldest || (*slot)->used_ms < (*oldest)->used_ms) oldest = slot;
        if (strcmp((*slot)->login.user, user) != 0) continue;
        count_of_user++;
        if (!oldest_of_user || (*slot)->used_ms < (*oldest_of_user)->used_ms) oldest_of_user = slot;
    }
    if (count_of_user >= SESSIONS_OF_USER_MAX) return oldest_of_user;
    return empty ? empty : oldest;
}

const struct web_session *web_sessions_begin(struct web_sessions *sessions, const struct page_login *login, int64_t now_ms)
{
    drop_expired_sessions(sessions, now_ms);
    struct web_session **slot = choose_session_slot(sessions, login->user);
    ASSERT(slot != NULL);
    drop_session(slot);
    *slot = mem_alloc(sizeof **slot);
    **slot = (struct web_session){.login = *login, .began_ms = now_ms, .used_ms = now_ms};
    draw_session_secret((*slot)->id);
    draw_session_secret((*slot)->token);
    return *slot;
}

const struct web_session *web_sessions_use(struct web_sessions *sessions, struct slice id, struct slice token, int64_t now_ms)
{
    drop_expired_sessions(sessions, now_ms);
    for (size_t i = 0; i < SESSIONS_MAX; i++) {
        struct web_session *session = sessions->at[i];
        if (!session || !secret_equal(slice_str(session->id), id) || !secret_equal(slice_str(session->token), token)) continue;
        session->used_ms = now_ms;
        return session;
    }
    return NULL;
}

void web_sessions_end(struct web_sessions *sessions, const char *id)
{
    size_t at = 0;
    while (at < SESSIONS_MAX && (!sessions->at[at] || strcmp(sessions->at[at]->id, id) != 0)) at++;
    if (at < SESSIONS_MAX) drop_session(&sessions->at[at]);
}

void web_sessions_deinit(struct web_sessions *sessions)
{
    for (size_t i = 0; i < SESSIONS_MAX; i++) drop_session(&sessions->at[i]);
}

/* Addresses share buckets, so that many addresses neither need memory nor get more tries than all buckets have. */
static int64_t *find_login_bucket(struct web_sessions *sessions, const char *address)
{
    return &sessions->paid_until_ms[map_hash(0, slice_str(address)) % LOGIN_ADDRESS_BUCKETS];
}

int64_t web_sessions_charge_login(struct web_sessions *sessions, const char *address, int64_t now_ms)
{
    int64_t *paid_until_ms = find_login_bucket(sessions, address);
    int64_t wait_ms = *paid_until_ms - now_ms - (LOGIN_BURST - 1) * LOGIN_INTERVAL_MS;
    if (wait_ms > 0) return wait_ms;
    *paid_until_ms = max_i64(*paid_until_ms, now_ms) + LOGIN_INTERVAL_MS;
    return 0;
}

void web_sessions_refund_login(struct web_sessions *sessions, const char *address)
{
    *find_login_bucket(sessions, address) -= LOGIN_INTERVAL_MS;
}

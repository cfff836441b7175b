#include "broker/http/web_sessions.h"

#include "broker/http/oidc.h"
#include "common/assert.h"
#include "common/crypto/crypto.h"
#include "common/mem.h"
#include "common/mutant.h"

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
    oidc_grant_unref((*slot)->user.grant);
    secret_wipe(*slot, sizeof **slot);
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
        if (strcmp((*slot)->user.name, user) != 0) continue;
        count_of_user++;
        if (!oldest_of_user || (*slot)->used_ms < (*oldest_of_user)->used_ms) oldest_of_user = slot;
    }
    if (count_of_user >= SESSIONS_OF_USER_MAX) return oldest_of_user;
    return empty ? empty : oldest;
}

const struct web_session *web_sessions_begin(struct web_sessions *sessions, const struct console_user *user, int64_t now_ms)
{
    drop_expired_sessions(sessions, now_ms);
    struct web_session **slot = choose_session_slot(sessions, user->name);
    ASSERT(slot != NULL);
    drop_session(slot);
    *slot = mem_alloc(sizeof **slot);
    (*slot)->user = *user;
    oidc_grant_ref(user->grant);
    (*slot)->began_ms = (*slot)->used_ms = now_ms;
    draw_session_secret((*slot)->id);
    draw_session_secret((*slot)->token);
    return *slot;
}

const struct web_session *web_sessions_use(struct web_sessions *sessions, struct slice id, struct slice token, bool is_poll, int64_t now_ms)
{
    drop_expired_sessions(sessions, now_ms);
    for (size_t i = 0; i < SESSIONS_MAX; i++) {
        struct web_session *session = sessions->at[i];
        if (!session || !secret_equal(slice_str(session->id), id)) continue;
        if (!secret_equal(slice_str(session->token), token) && !MUTANT("http_session_needs_no_token")) continue;
        if (!is_poll || MUTANT("http_poll_keeps_session")) session->used_ms = now_ms;
        return session;
    }
    return NULL;
}

static struct web_session **find_session_slot(struct web_sessions *sessions, const char *id)
{
    for (struct web_session **slot = sessions->at; slot < sessions->at + SESSIONS_MAX; slot++)
        if (*slot && strcmp((*slot)->id, id) == 0) return slot;
    return NULL;
}

void web_sessions_update(struct web_sessions *sessions, const char *id, const struct console_user *user)
{
    struct web_session **slot = find_session_slot(sessions, id);
    if (slot) (*slot)->user = *user;
}

void web_sessions_end(struct web_sessions *sessions, const char *id)
{
    struct web_session **slot = find_session_slot(sessions, id);
    if (slot) drop_session(slot);
}

void web_sessions_deinit(struct web_sessions *sessions)
{
    for (size_t i = 0; i < SESSIONS_MAX; i++) drop_session(&sessions->at[i]);
}

/* POST /session: tries a name and a password at the brokers. The node makes the session. */
#include "broker/cli/console/page_internal.h"

static bool take_login_field(struct page_job *job, const char *name, char *into, size_t size_max)
{
    struct slice text = page_parameter(job, name);
    if (text.n == 0 || text.n > size_max || memchr(text.p, 0, text.n))
        return page_fail(job, HTTP_BAD_REQUEST, "the %s must have 1 to %zu bytes, and no NUL", name, size_max);
    memcpy(into, text.p, text.n);
    return true;
}

/* A user may have a password for only one of the listener's mechanisms, so each is tried. */
void page_log_in(struct page_job *job)
{
    struct page_login *login = &job->order.login;
    if (!take_login_field(job, "user", login->user, PAGE_USER_MAX) ||
        !take_login_field(job, "password", login->password, PAGE_PASSWORD_MAX))
        return;
    while (!page_connect(job, PAGE_QUESTION_MS) && job->status == HTTP_UNAUTHORIZED) {
        login->mechanisms &= ~(1u << page_strongest_mechanism(login->mechanisms));
        if (!login->mechanisms) {
            page_fail(job, HTTP_UNAUTHORIZED, "the name or the password is wrong");
            return;
        }
        client_destroy(job->client);
        job->status = HTTP_OK;
    }
    login->mechanisms = 1u << page_strongest_mechanism(login->mechanisms);
}

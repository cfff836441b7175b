/* libcurl, loaded at its first use. Any thread. */
#ifndef SKIFF_COMMON_STORE_CURL_LIBRARY_H
#define SKIFF_COMMON_STORE_CURL_LIBRARY_H

#include "common/library.h"

#define CURL_DISABLE_TYPECHECK
#define CURL_DISABLE_DEPRECATION /* what replaces CURLOPT_REDIR_PROTOCOLS needs libcurl 7.85 */
#include <curl/curl.h>
#include <stdbool.h>

#define CURL_USER_AGENT "skiff" /* firewalls refuse requests without one */
#define CURL_MISSING "libcurl is not installed (Debian package libcurl4; an image is made with TLS=1)"

/* clang-format off */
#define CURL_FUNCTIONS(F) \
    F(curl_easy_cleanup) F(curl_easy_getinfo) F(curl_easy_init) F(curl_easy_perform) F(curl_easy_reset) F(curl_easy_setopt) \
    F(curl_easy_strerror) F(curl_getdate) F(curl_global_init) F(curl_slist_append) F(curl_slist_free_all)
/* clang-format on */
struct libcurl {
    CURL_FUNCTIONS(LIBRARY_POINTER)
};
/* NULL: it is not installed. */
const struct libcurl *libcurl(void);
/* Trusts only these certificates, in PEM. libcurl before 7.77 takes them only from a file: *fd, which starts as -1, is that file then, and
 * must stay open for the transfer. */
bool curl_set_trust(const struct libcurl *lib, CURL *curl, char *trusted, int *fd);

#endif

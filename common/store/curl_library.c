#include "common/store/curl_library.h"

#include "common/crypto/crypto.h"
#include "common/os/os.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

LIBRARY_DEFINE(static, load_libcurl, struct libcurl, "libcurl.so.4", CURL_FUNCTIONS)

/* curl_easy_init() would do this, but not safely for several threads before libcurl 7.84. It also reports a failure. */
static void start_libcurl(void)
{
    const struct libcurl *lib = load_libcurl();
    if (lib) (void)lib->curl_global_init(CURL_GLOBAL_DEFAULT);
}

/* OpenSSL first, so that it starts with our options. */
const struct libcurl *libcurl(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    return crypto_load() && pthread_once(&once, start_libcurl) == 0 ? load_libcurl() : NULL;
}

bool curl_set_trust(const struct libcurl *lib, CURL *curl, char *trusted, int *fd)
{
    struct curl_blob blob = {.data = trusted, .len = strlen(trusted), .flags = CURL_BLOB_COPY};
    char path[32];
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_CAPATH, NULL);
#if CURL_AT_LEAST_VERSION(7, 77, 0)
    if ((lib->curl_easy_setopt)(curl, CURLOPT_CAINFO_BLOB, &blob) == CURLE_OK) return true;
#endif
    if (*fd >= 0) (void)close(*fd);
    *fd = os_anonymous_file("truststore");
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", *fd);
    return *fd >= 0 && write(*fd, blob.data, blob.len) == (ssize_t)blob.len &&
           (lib->curl_easy_setopt)(curl, CURLOPT_CAINFO, path) == CURLE_OK;
}

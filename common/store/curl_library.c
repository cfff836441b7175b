#include "common/store/curl_library.h"

#include "common/crypto/crypto.h"

#include <pthread.h>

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

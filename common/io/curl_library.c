#include "common/io/curl_library.h"

#include "common/crypto/crypto.h"

LIBRARY_DEFINE(static, load_libcurl, struct libcurl, "libcurl.so.4", CURL_FUNCTIONS)

/* OpenSSL first, so that it starts with our options. */
const struct libcurl *libcurl(void) { return crypto_load() ? load_libcurl() : NULL; }

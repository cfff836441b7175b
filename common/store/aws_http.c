/* One HTTP request with libcurl, on a connection that the thread keeps. */
#include "common/array.h"
#include "common/checked.h"
#include "common/store/aws_internal.h"
#include "common/store/curl_library.h"
#include "common/str.h"

#include <stdio.h>
#include <strings.h>

#define CONNECT_MS        10000L
#define NEARBY_CONNECT_MS 1000L /* most machines have no such service, and nothing answers there */
#define CREDENTIALS_MS    15000L
#define NEARBY_MS         5000L
/* A transfer has stalled when it has been slower than this for so long. A store may flush all of an object before it answers a PUT. */
#define STALL_BYTES_PER_S 1024L
#define STALL_S           20L
#define PUT_STALL_S       60L
#define BUFFER_BYTES      (256L << 10) /* few system calls, and the bytes are still in the processor's cache for their copy */
#define REFUSAL_BYTES_MAX ((size_t)16 << 10)

#define SET_OPTION(curl, option, value) (void)(libcurl()->curl_easy_setopt)(curl, option, value)

void aws_add_header(struct aws_exchange *exchange, const char *name, const char *value)
{
    ASSERT(exchange->header_count < AWS_HEADERS_MAX);
    exchange->headers[exchange->header_count++] = (struct aws_header){name, value};
}

/* ---- the answer ---------------------------------------------------------------------------------------------------- */

static int64_t number_or_none(struct slice text)
{
    int64_t number = 0;
    return text.p && str_parse_i64(text, &number) && number >= 0 ? number : -1;
}

/* The part that follows the first `before`, up to the next `behind`. */
static struct slice text_between(struct slice text, char before, char behind)
{
    struct slice part = SLICE_NULL;
    return str_split(&text, before, &part) && str_split(&text, behind, &part) ? part : SLICE_NULL;
}

static bool is_same_word(struct slice text, const char *name)
{
    return text.n == strlen(name) && strncasecmp((const char *)text.p, name, text.n) == 0;
}

static void begin_aws_answer(struct aws_exchange *exchange, int64_t status)
{
    exchange->status = (long)status;
    exchange->length = exchange->range_first = exchange->range_total = exchange->date_s = -1;
    exchange->is_chunked = exchange->has_etag = exchange->has_version_id = false;
    exchange->bucket_region[0] = exchange->crc32c[0] = exchange->etag[0] = 0;
}

static void note_aws_header(struct aws_exchange *exchange, struct slice name, struct slice value)
{
    char date[64];
    if (is_same_word(name, "content-length")) {
        exchange->length = number_or_none(value);
    } else if (is_same_word(name, "transfer-encoding")) {
        exchange->is_chunked = is_same_word(value, "chunked");
    } else if (is_same_word(name, "content-range")) { /* bytes FIRST-LAST/TOTAL */
        exchange->range_first = number_or_none(text_between(value, ' ', '-'));
        exchange->range_total = number_or_none(text_between(value, '/', ' '));
    } else if (is_same_word(name, "x-amz-bucket-region")) {
        (void)snprintf(exchange->bucket_region, sizeof exchange->bucket_region, "%.*s", SLICE_ARG(value));
    } else if (is_same_word(name, "x-amz-checksum-crc32c")) {
        (void)snprintf(exchange->crc32c, sizeof exchange->crc32c, "%.*s", SLICE_ARG(value));
    } else if (is_same_word(name, "x-amz-version-id")) {
        exchange->has_version_id = value.n > 0 && !is_same_word(value, "null");
    } else if (is_same_word(name, "etag")) {
        exchange->has_etag = true;
        if (value.n < sizeof exchange->etag) (void)snprintf(exchange->etag, sizeof exchange->etag, "%.*s", SLICE_ARG(value));
        if (!aws_is_header_value(exchange->etag)) exchange->etag[0] = 0;
    } else if (is_same_word(name, "date")) {
        (void)snprintf(date, sizeof date, "%.*s", SLICE_ARG(value));
        exchange->date_s = libcurl()->curl_getdate(date, NULL);
    }
}

static size_t take_aws_header(char *bytes, size_t size, size_t count, void *user)
{
    struct slice line = str_trim(slice_make(bytes, size * count)), name = SLICE_NULL;
    if (line.n > strlen("HTTP/") && memcmp(line.p, "HTTP/", strlen("HTTP/")) == 0)
        begin_aws_answer(user, number_or_none(text_between(line, ' ', ' ')));
    else if (str_split(&line, ':', &name) && line.p)
        note_aws_header(user, name, str_trim(line));
    return size * count;
}

static size_t take_aws_body(char *bytes, size_t size, size_t count, void *user)
{
    struct aws_exchange *exchange = user;
    struct slice piece = slice_make(bytes, size * count);
    size_t room = (aws_is_success(exchange) ? exchange->answer_max : REFUSAL_BYTES_MAX) - writer_size(&exchange->answer);
    if (aws_is_success(exchange) && exchange->take) {
        exchange->err = exchange->take(exchange, piece);
        return exchange->err ? 0 : piece.n;
    }
    writer_bytes(&exchange->answer, slice_make(piece.p, min_size(piece.n, room)));
    if (piece.n > room && aws_is_success(exchange))
        exchange->err = store_fail(exchange->reason, ERR_IO, "the response of %.*s has more than %zu bytes",
                                   SLICE_ARG(aws_url_host(exchange->url)), exchange->answer_max);
    return piece.n > room ? 0 : piece.n;
}

/* ---- the request --------------------------------------------------------------------------------------------------- */

/* After an error the connection is closed before the body is whole, so nothing is stored. */
static size_t give_aws_body(char *into, size_t size, size_t count, void *user)
{
    struct aws_exchange *exchange = user;
    size_t got = 0;
    if (exchange->task) exchange->err = store_read_body(exchange->task, into, size * count, &got);
    return exchange->err ? CURL_READFUNC_ABORT : got;
}

/* libcurl starts again if the server turns out to have closed a connection that was kept. */
static int rewind_aws_body(void *user, curl_off_t position, int origin)
{
    struct aws_exchange *exchange = user;
    if (position != 0 || origin != SEEK_SET) return CURL_SEEKFUNC_FAIL;
    if (exchange->task) exchange->task->body_read = exchange->task->body_crc = 0;
    return CURL_SEEKFUNC_OK;
}

static int is_exchange_unwanted(void *user, curl_off_t, curl_off_t, curl_off_t, curl_off_t)
{
    struct store_task *task = user;
    return atomic_load(&task->is_cancelled);
}

static void set_aws_method(CURL *curl, struct aws_exchange *exchange)
{
    if (exchange->form) {
        SET_OPTION(curl, CURLOPT_POSTFIELDS, exchange->form);
    } else if (strcmp(exchange->method, "PUT") == 0) {
        SET_OPTION(curl, CURLOPT_UPLOAD, 1L);
        SET_OPTION(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)(exchange->task ? exchange->task->call.body.length : 0));
        SET_OPTION(curl, CURLOPT_READFUNCTION, give_aws_body);
        SET_OPTION(curl, CURLOPT_READDATA, exchange);
        SET_OPTION(curl, CURLOPT_SEEKFUNCTION, rewind_aws_body);
        SET_OPTION(curl, CURLOPT_SEEKDATA, exchange);
        SET_OPTION(curl, CURLOPT_UPLOAD_BUFFERSIZE, BUFFER_BYTES);
    } else if (strcmp(exchange->method, "HEAD") == 0) {
        SET_OPTION(curl, CURLOPT_NOBODY, 1L);
    } else {
        SET_OPTION(curl, CURLOPT_CUSTOMREQUEST, exchange->method);
    }
}

static void set_aws_timeouts(CURL *curl, struct aws_exchange *exchange)
{
    SET_OPTION(curl, CURLOPT_CONNECTTIMEOUT_MS, exchange->is_nearby ? NEARBY_CONNECT_MS : CONNECT_MS);
    if (!exchange->task) {
        SET_OPTION(curl, CURLOPT_TIMEOUT_MS,
                   exchange->timeout_ms  ? exchange->timeout_ms
                   : exchange->is_nearby ? NEARBY_MS
                                         : CREDENTIALS_MS);
        return;
    }
    SET_OPTION(curl, CURLOPT_LOW_SPEED_LIMIT, STALL_BYTES_PER_S);
    SET_OPTION(curl, CURLOPT_LOW_SPEED_TIME, exchange->task->call.verb == STORE_PUT ? PUT_STALL_S : STALL_S);
    SET_OPTION(curl, CURLOPT_XFERINFOFUNCTION, is_exchange_unwanted);
    SET_OPTION(curl, CURLOPT_XFERINFODATA, exchange->task);
    SET_OPTION(curl, CURLOPT_NOPROGRESS, 0L);
}

static void set_aws_options(CURL *curl, struct aws_exchange *exchange)
{
    const char *trusted = aws_variable("AWS_CA_BUNDLE");
    SET_OPTION(curl, CURLOPT_URL, exchange->url);
    SET_OPTION(curl, CURLOPT_NOSIGNAL, 1L);
    SET_OPTION(curl, CURLOPT_USERAGENT, CURL_USER_AGENT);
    SET_OPTION(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1); /* all that S3 speaks, and the cheapest for large bodies */
    SET_OPTION(curl, CURLOPT_BUFFERSIZE, BUFFER_BYTES);
    SET_OPTION(curl, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    SET_OPTION(curl, CURLOPT_HEADERFUNCTION, take_aws_header);
    SET_OPTION(curl, CURLOPT_HEADERDATA, exchange);
    SET_OPTION(curl, CURLOPT_WRITEFUNCTION, take_aws_body);
    SET_OPTION(curl, CURLOPT_WRITEDATA, exchange);
    if (exchange->is_nearby) SET_OPTION(curl, CURLOPT_PROXY, "");
    if (trusted) SET_OPTION(curl, CURLOPT_CAINFO, trusted);
    if (trusted) SET_OPTION(curl, CURLOPT_CAPATH, NULL);
    set_aws_method(curl, exchange);
    set_aws_timeouts(curl, exchange);
}

static enum err fail_aws_transfer(const struct aws_exchange *exchange, CURLcode result, const char *words)
{
    static const struct {
        CURLcode result;
        enum err err;
        const char *advice;
    } KNOWN[] = {
        {CURLE_COULDNT_RESOLVE_HOST, ERR_UNRESOLVED, ". Check the endpoint, the region and DNS"},
        {CURLE_COULDNT_CONNECT, ERR_REFUSED, ""},
        {CURLE_OPERATION_TIMEDOUT, ERR_TIMEOUT, ""},
        {CURLE_PEER_FAILED_VERIFICATION, ERR_TLS, ". If its authority is your own, name that certificate's file in AWS_CA_BUNDLE"},
        {CURLE_SSL_CACERT_BADFILE, ERR_TLS, ". Install ca-certificates, or name a PEM file in AWS_CA_BUNDLE"},
        {CURLE_SSL_CONNECT_ERROR, ERR_TLS, ". Check that the endpoint speaks https"},
        {CURLE_PARTIAL_FILE, ERR_RESET, ""},
        {CURLE_GOT_NOTHING, ERR_RESET, ""},
        {CURLE_SEND_ERROR, ERR_RESET, ""},
        {CURLE_RECV_ERROR, ERR_RESET, ""},
    };
    enum err err = ERR_IO;
    const char *advice = "";
    for (size_t i = 0; i < ARRAY_COUNT(KNOWN); i++)
        if (KNOWN[i].result == result) err = KNOWN[i].err, advice = KNOWN[i].advice;
    return store_fail(exchange->reason, err, "%.*s: %s%s", SLICE_ARG(aws_url_host(exchange->url)),
                      *words ? words : libcurl()->curl_easy_strerror(result), advice);
}

enum err aws_perform(struct aws_exchange *exchange, struct arena *arena, void **session)
{
    const struct libcurl *lib = libcurl();
    char words[CURL_ERROR_SIZE] = "";
    struct curl_slist *headers = NULL;
    begin_aws_answer(exchange, -1);
    if (lib && !*session) *session = lib->curl_easy_init();
    if (!lib || !*session) return store_fail(exchange->reason, ERR_IO, CURL_MISSING);
    for (const struct aws_header *header = exchange->headers; header < exchange->headers + exchange->header_count; header++) {
        headers = lib->curl_slist_append(headers, AWS_FORMAT(arena, "%s: %s", header->name, header->value));
        ASSERT(headers != NULL); /* out of memory */
    }
    set_aws_options(*session, exchange);
    SET_OPTION(*session, CURLOPT_HTTPHEADER, headers);
    SET_OPTION(*session, CURLOPT_ERRORBUFFER, words);
    CURLcode result = lib->curl_easy_perform(*session);
    lib->curl_easy_reset(*session); /* keeps the connection */
    lib->curl_slist_free_all(headers);
    if (exchange->err) return exchange->err;
    /* A server that refuses may hang up on the rest of the request. Its refusal says more than that. */
    return result == CURLE_OK || exchange->status >= 300 ? ERR_OK : fail_aws_transfer(exchange, result, words);
}

void aws_end_session(void *session)
{
    if (session) libcurl()->curl_easy_cleanup(session);
}

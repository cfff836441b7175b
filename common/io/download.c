/* env_download(), with libcurl, in a lane of its own. */
#include "common/io/tls_internal.h"
#include "common/store/curl_library.h"
#include "common/writer.h"

#include <strings.h>
#include <unistd.h>

#define DOWNLOAD_TIMEOUT_MS 10000L
#define REDIRECTS_MAX       5L
#define HTTP_OK             200

struct download_job {
    struct lane_job job;
    struct io *io;
    struct env_download *download; /* only for the loop's thread */
    char *url, *form, *header;
    struct tls_options trust;
    size_t bytes_max;
    struct writer body;
    bool has_framing; /* the answer has a Content-Length or a Transfer-Encoding */
    bool is_whole;
    char reason[TLS_REASON_MAX];
};

static size_t take_downloaded(char *bytes, size_t size, size_t count, void *user)
{
    struct download_job *job = user;
    if (size * count > job->bytes_max - writer_size(&job->body)) {
        (void)tls_refuse(job->reason, "it has more than %zu bytes", job->bytes_max);
        return 0;
    }
    writer_bytes(&job->body, slice_make(bytes, size * count));
    return size * count;
}

static bool is_download_header(const char *line, size_t size, const char *name)
{
    return size >= strlen(name) && strncasecmp(line, name, strlen(name)) == 0;
}

static size_t note_download_header(char *line, size_t size, size_t count, void *user)
{
    struct download_job *job = user;
    size_t line_size = size * count;
    if (is_download_header(line, line_size, "HTTP/")) job->has_framing = false; /* a proxy's answer or a redirect may have come before */
    if (is_download_header(line, line_size, "Content-Length:") || is_download_header(line, line_size, "Transfer-Encoding:"))
        job->has_framing = true;
    return line_size;
}

/* A body without framing ends with its connection. Many servers close without TLS's close_notify, which libcurl reports as a read error
 * with OpenSSL 3.2 and later; Java takes it as the end. Such a body may be cut, as any body without framing over plain HTTP may be: the
 * caller's parser must notice that. */
static bool has_ended_with_connection(const struct download_job *job, CURLcode result)
{
    return result == CURLE_RECV_ERROR && !job->has_framing && writer_size(&job->body) > 0;
}

/* A node that stops does not wait for a slow server. */
static int is_download_unwanted(void *user, curl_off_t, curl_off_t, curl_off_t, curl_off_t)
{
    struct lane *lane = user;
    uv_mutex_lock(&lane->mutex);
    bool is_stopping = lane->is_stopping;
    uv_mutex_unlock(&lane->mutex);
    return is_stopping;
}

/* Never to a file, and never out of the TLS that the config asks for. */
static void allow_redirects(const struct libcurl *lib, CURL *curl, const char *url)
{
    long protocols = CURLPROTO_HTTPS | (strncmp(url, "http:", strlen("http:")) == 0 ? CURLPROTO_HTTP : 0);
    if ((lib->curl_easy_setopt)(curl, CURLOPT_REDIR_PROTOCOLS, protocols) != CURLE_OK) return;
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_MAXREDIRS, REDIRECTS_MAX);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_FOLLOWLOCATION, 1L);
}

static void transfer_download(const struct libcurl *lib, CURL *curl, struct download_job *job)
{
    char error[CURL_ERROR_SIZE] = "";
    long status = 0;
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_URL, job->url);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_NOSIGNAL, 1L);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_TIMEOUT_MS, DOWNLOAD_TIMEOUT_MS);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_ERRORBUFFER, error);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_WRITEFUNCTION, take_downloaded);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_WRITEDATA, job);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_HEADERFUNCTION, note_download_header);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_HEADERDATA, job);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_XFERINFOFUNCTION, is_download_unwanted);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_XFERINFODATA, &job->io->download_lane);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_NOPROGRESS, 0L);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_USERAGENT, CURL_USER_AGENT);
    struct curl_slist headers = {.data = job->header};
    if (job->form) {
        (void)(lib->curl_easy_setopt)(curl, CURLOPT_POSTFIELDS, job->form);
        (void)(lib->curl_easy_setopt)(curl, CURLOPT_HTTPHEADER, &headers);
    } else {
        allow_redirects(lib, curl, job->url);
    }
    CURLcode result = lib->curl_easy_perform(curl);
    (void)(lib->curl_easy_getinfo)(curl, CURLINFO_RESPONSE_CODE, &status);
    if (has_ended_with_connection(job, result)) result = CURLE_OK;
    job->is_whole = result == CURLE_OK && (status == HTTP_OK || status == 0); /* a file has no status */
    if (result == CURLE_OK && !job->is_whole) (void)tls_refuse(job->reason, "the server answers with status %ld", status);
    if (result == CURLE_UNSUPPORTED_PROTOCOL && status > HTTP_OK)
        (void)tls_refuse(job->reason, "the server redirects (%ld) to a URL without https, which is not followed", status);
    if (result != CURLE_OK && !*job->reason) (void)tls_refuse(job->reason, "%s", error);
    (void)(lib->curl_easy_setopt)(curl, CURLOPT_ERRORBUFFER, NULL);
}

static void run_download(struct lane_job *base)
{
    struct download_job *job = CONTAINER_OF(base, struct download_job, job);
    const struct libcurl *lib = libcurl();
    CURL *curl = lib ? lib->curl_easy_init() : NULL;
    struct tls_pem pem = {0};
    if (!curl) {
        (void)tls_refuse(job->reason, CURL_MISSING);
        return;
    }
    int trust_fd = -1;
    bool is_ready = io_tls_export(&job->trust, &pem, job->reason);
    if (is_ready && pem.trusted && !curl_set_trust(lib, curl, pem.trusted, &trust_fd))
        is_ready = tls_refuse(job->reason, "libcurl does not take the truststore: install libcurl 7.77 or newer");
    if (is_ready) transfer_download(lib, curl, job);
    if (trust_fd >= 0) (void)close(trust_fd);
    tls_pem_deinit(&pem);
    lib->curl_easy_cleanup(curl);
}

static void finish_download(struct lane_job *base, bool tells)
{
    struct download_job *job = CONTAINER_OF(base, struct download_job, job);
    if (tells) job->download->done(job->download, job->is_whole ? writer_slice(&job->body) : SLICE_NULL, job->reason, job->io->env.now_us);
    writer_deinit(&job->body);
    tls_options_deinit(&job->trust);
    mem_free(job->url);
    mem_free(job->form);
    mem_free(job->header);
    mem_free(job);
}

void io_download(struct env *env, struct env_download *download)
{
    struct download_job *job = mem_alloc(sizeof *job);
    *job = (struct download_job){.job = {.run = run_download, .finish = finish_download},
                                 .io = io_of(env),
                                 .download = download,
                                 .url = mem_strdup(download->url),
                                 .form = download->form ? mem_strdup(download->form) : NULL,
                                 .header = download->form ? mem_strdup(download->header) : NULL,
                                 .bytes_max = download->bytes_max};
    tls_options_copy(&job->trust, &download->trust);
    writer_init(&job->body, 4096);
    lane_submit(&job->io->download_lane, &job->job);
}

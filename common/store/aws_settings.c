/* Amazon's environment variables and profiles, and the address of a bucket that follows from them and from the options. */
#include "common/store/aws_internal.h"
#include "common/str.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define PROFILE_FILE_MAX ((size_t)1 << 20)
#define NAME_MAX_BYTES   255 /* of a host, a bucket or a region */
#define S3_KEY_MAX       1024

const char *aws_variable(const char *name)
{
    const char *value = getenv(name);
    return value && *value ? value : NULL;
}

struct slice aws_read_file(struct arena *arena, const char *path, size_t bytes_max)
{
    struct stat status;
    FILE *file = fopen(path, "re");
    if (!file) return SLICE_NULL;
    bool fits = fstat(fileno(file), &status) == 0 && (uint64_t)status.st_size <= bytes_max;
    char *text = fits ? arena_alloc(arena, (size_t)status.st_size + 1) : NULL;
    size_t got = fits ? fread(text, 1, (size_t)status.st_size, file) : 0;
    bool is_read = fits && !ferror(file);
    int error_number = fits ? errno : EFBIG;
    (void)fclose(file);
    errno = error_number;
    return is_read ? slice_make(text, got) : SLICE_NULL;
}

/* ---- profiles ------------------------------------------------------------------------------------------------------ */

/* A service that the init system starts may have no HOME. */
static const char *find_home(struct arena *arena)
{
    enum { ENTRY_BYTES = 4096 };
    struct passwd entry, *found = NULL;
    if (aws_variable("HOME")) return aws_variable("HOME");
    (void)getpwuid_r(geteuid(), &entry, arena_alloc(arena, ENTRY_BYTES), ENTRY_BYTES, &found);
    return found ? found->pw_dir : "";
}

static struct slice read_shared_file(struct arena *arena, const char *variable, const char *name)
{
    const char *path = aws_variable(variable);
    if (!path) path = AWS_FORMAT(arena, "~/.aws/%s", name);
    if (strncmp(path, "~/", 2) == 0) path = AWS_FORMAT(arena, "%s%s", find_home(arena), path + 1);
    return aws_read_file(arena, path, PROFILE_FILE_MAX);
}

/* The lines from behind [NAME] to the end of the file. The config file says [profile NAME], but needs no such word for `default`. */
static struct slice find_profile_section(struct slice rest, const char *name, bool is_config)
{
    const struct slice word = SLICE_LITERAL("profile ");
    for (struct slice line, title; str_split(&rest, '\n', &line);) {
        line = str_trim(line);
        if (line.n == 0 || line.p[0] != '[' || !str_split(&line, ']', &title)) continue;
        title = str_trim(slice_make(title.p + 1, title.n - 1));
        bool has_word = is_config && title.n > word.n && memcmp(title.p, word.p, word.n) == 0;
        if (has_word) title = str_trim(slice_make(title.p + word.n, title.n - word.n));
        if (slice_equal_str(title, name) && (has_word || !is_config || strcmp(name, "default") == 0)) return rest;
    }
    return SLICE_NULL;
}

struct aws_profile aws_profile_read(struct arena *arena, const char *name)
{
    if (!name) name = aws_variable("AWS_PROFILE");
    struct aws_profile profile = {.name = name ? name : "default", .is_named = name != NULL};
    profile.credentials = find_profile_section(read_shared_file(arena, "AWS_SHARED_CREDENTIALS_FILE", "credentials"), profile.name, false);
    profile.config = find_profile_section(read_shared_file(arena, "AWS_CONFIG_FILE", "config"), profile.name, true);
    return profile;
}

static struct slice cut_off_remark(struct slice value)
{
    for (size_t i = 1; i < value.n; i++)
        if ((value.p[i] == '#' || value.p[i] == ';') && (value.p[i - 1] == ' ' || value.p[i - 1] == '\t')) value.n = i;
    return str_trim(value);
}

/* Indented lines below a name without a value, such as `s3 =`, belong to that name, their `parent`. Other lines have "". */
static struct slice find_profile_value(struct slice rest, const char *parent, const char *name)
{
    struct slice above = SLICE_LITERAL("");
    for (struct slice line, key; str_split(&rest, '\n', &line);) {
        struct slice value = str_trim(line);
        if (value.n == 0 || value.p[0] == '#' || value.p[0] == ';') continue;
        if (value.p == line.p) above = SLICE_LITERAL("");
        if (value.p[0] == '[' || !str_split(&value, '=', &key)) break;
        value = value.p ? cut_off_remark(value) : value;
        if (value.n == 0 && above.n == 0) above = str_trim(key);
        if (value.n > 0 && slice_equal_str(above, parent) && slice_equal_str(str_trim(key), name)) return value;
    }
    return SLICE_NULL;
}

const char *aws_profile_value(struct arena *arena, const struct aws_profile *profile, const char *name)
{
    struct slice value = find_profile_value(profile->credentials, "", name);
    if (slice_is_null(value)) value = find_profile_value(profile->config, "", name);
    return value.p && value.n <= AWS_TEXT_MAX ? AWS_FORMAT(arena, "%.*s", SLICE_ARG(value)) : NULL;
}

/* ---- the bucket's address ------------------------------------------------------------------------------------------ */

struct slice aws_url_host(const char *url)
{
    if (strncmp(url, "http://", strlen("http://")) != 0 && strncmp(url, "https://", strlen("https://")) != 0) return SLICE_NULL;
    const char *start = url + strcspn(url, "/") + 2;
    struct slice host = slice_make(start, strcspn(start, "/"));
    return host.n > 0 && host.n <= NAME_MAX_BYTES && aws_has_only(host, "-_.:[]") ? host : SLICE_NULL;
}

static const char *aws_domain(const char *region)
{
    if (strncmp(region, "cn-", strlen("cn-")) == 0) return "amazonaws.com.cn";
    return strncmp(region, "eusc-", strlen("eusc-")) == 0 ? "amazonaws.eu" : "amazonaws.com";
}

static const char *first_setting(const char *option, const char *variable, const char *other_variable, const char *of_profile)
{
    if (option && *option) return option;
    if (aws_variable(variable)) return aws_variable(variable);
    return aws_variable(other_variable) ? aws_variable(other_variable) : of_profile;
}

const char *aws_region_of_settings(struct arena *arena, const struct aws_profile *profile, const char *option)
{
    return first_setting(option, "AWS_REGION", "AWS_DEFAULT_REGION", aws_profile_value(arena, profile, "region"));
}

/* Which of Amazon's endpoints are wanted. One that is given by its URL is taken as it is. */
struct endpoint_kind {
    bool is_fips, is_dual_stack;
};

static bool is_aws_flag_on(const char *variable, struct slice of_profile)
{
    struct slice text = aws_variable(variable) ? slice_str(aws_variable(variable)) : of_profile;
    return text.n == strlen("true") && strncasecmp((const char *)text.p, "true", text.n) == 0;
}

static struct endpoint_kind find_endpoint_kind(const struct aws_profile *profile)
{
    return (struct endpoint_kind){
        is_aws_flag_on("AWS_USE_FIPS_ENDPOINT", find_profile_value(profile->config, "", "use_fips_endpoint")),
        is_aws_flag_on("AWS_USE_DUALSTACK_ENDPOINT", find_profile_value(profile->config, "", "use_dualstack_endpoint"))};
}

const char *aws_sts_url(struct arena *arena, const char *region)
{
    struct aws_profile profile = aws_profile_read(arena, NULL);
    struct endpoint_kind kind = find_endpoint_kind(&profile);
    const char *url = first_setting(NULL, "AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL", NULL);
    struct slice host = url ? aws_url_host(url) : SLICE_NULL;
    if (url) return host.p && !host.p[host.n] ? AWS_FORMAT(arena, "%s/", url) : url;
    const char *domain = aws_domain(region), *ending = domain + strlen("amazonaws");
    if (kind.is_dual_stack) domain = strcmp(ending, ".com") == 0 ? "api.aws" : AWS_FORMAT(arena, "api.amazonwebservices%s", ending);
    bool is_fips_anyway = str_begins_with(slice_str(region), "us-gov-") && !kind.is_dual_stack;
    return AWS_FORMAT(arena, "https://sts%s.%s.%s/", kind.is_fips && !is_fips_anyway ? "-fips" : "", region, domain);
}

static bool is_prefix_part(struct slice part)
{
    return part.n > 0 && aws_has_only(part, "-_.=") && !slice_equal_str(part, ".") && !slice_equal_str(part, "..");
}

/* No reason repeats a URL that is refused: it may have a password in it. */
static enum err parse_s3_url(struct arena *arena, const char *url, struct s3_place *place, char *reason)
{
    struct slice prefix = slice_str(url + strlen("s3://")), bucket = SLICE_NULL;
    if (!str_split(&prefix, '/', &bucket) || bucket.n < 3 || bucket.n > NAME_MAX_BYTES || !aws_has_only(bucket, "-_."))
        return store_fail(reason, ERR_INVALID, "in s3://BUCKET/PREFIX, the bucket has 3 or more letters, digits, '-', '_' and '.'");
    while (prefix.n > 0 && prefix.p[prefix.n - 1] == '/') prefix.n--;
    bool is_valid = prefix.n < S3_KEY_MAX - STORE_KEY_MAX;
    for (struct slice rest = prefix, part; prefix.n > 0 && str_split(&rest, '/', &part);) is_valid = is_valid && is_prefix_part(part);
    if (!is_valid)
        return store_fail(reason, ERR_INVALID,
                          "in s3://BUCKET/PREFIX, the prefix has names of letters, digits, '-', '_', '=' and '.', with one "
                          "'/' between them");
    place->bucket = AWS_FORMAT(arena, "%.*s", SLICE_ARG(bucket));
    place->prefix = AWS_FORMAT(arena, "%.*s%s", SLICE_ARG(prefix), prefix.n ? "/" : "");
    return ERR_OK;
}

static bool is_numeric_host(struct slice host)
{
    return host.p && (host.p[0] == '[' || strspn((const char *)host.p, "0123456789.:") == host.n);
}

static enum err place_at_endpoint(struct arena *arena, const char *endpoint, bool is_virtual, struct s3_place *place, char *reason)
{
    struct slice host = aws_url_host(endpoint);
    const char *path = host.p ? (const char *)host.p + host.n : NULL;
    if (!path || strlen(path) > 1)
        return store_fail(reason, ERR_INVALID, "the endpoint of S3 is http://HOST:PORT or https://HOST:PORT, without a user or a path");
    if (is_virtual && is_numeric_host(host))
        return store_fail(reason, ERR_INVALID, "the addressing style virtual needs an endpoint with a name, not the address %.*s",
                          SLICE_ARG(host));
    place->host = AWS_FORMAT(arena, "%s%s%.*s", is_virtual ? place->bucket : "", is_virtual ? "." : "", SLICE_ARG(host));
    place->origin = AWS_FORMAT(arena, "%.*s%s", (int)((const char *)host.p - endpoint), endpoint, place->host);
    place->bucket_path = is_virtual ? "" : AWS_FORMAT(arena, "/%s", place->bucket);
    return ERR_OK;
}

static const char *amazon_s3_url(struct arena *arena, const struct aws_profile *profile, const char *region)
{
    struct endpoint_kind kind = find_endpoint_kind(profile);
    return AWS_FORMAT(arena, "https://s3%s%s.%s.%s", kind.is_fips ? "-fips" : "", kind.is_dual_stack ? ".dualstack" : "", region,
                      aws_domain(region));
}

/* The profile is shared with other tools, so its wish holds only where the names allow it, as in Amazon's SDKs. Certificates do not cover a
 * bucket with a dot as a part of the host's name. */
static bool is_bucket_in_host(const char *style, const struct aws_profile *profile, const char *endpoint, const char *bucket)
{
    if (style && strcmp(style, "auto") != 0) return strcmp(style, "virtual") == 0;
    struct slice wish = find_profile_value(profile->config, "s3", "addressing_style");
    if (bucket[strspn(bucket, "abcdefghijklmnopqrstuvwxyz0123456789-")] != 0) return false;
    return endpoint ? slice_equal_str(wish, "virtual") && !is_numeric_host(aws_url_host(endpoint)) : !slice_equal_str(wish, "path");
}

static enum err place_by_profile(struct arena *arena, struct arena *scratch, const struct store_options *options, struct s3_place *place,
                                 char *reason)
{
    struct aws_profile profile = aws_profile_read(scratch, NULL);
    const char *region = aws_region_of_settings(scratch, &profile, options->region);
    const char *endpoint =
        first_setting(options->endpoint, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", aws_profile_value(scratch, &profile, "endpoint_url"));
    if (region && (strlen(region) > NAME_MAX_BYTES || !aws_has_only(slice_str(region), "-_")))
        return store_fail(reason, ERR_INVALID, "'%.60s' is not a region: give a name such as eu-west-1", region);
    place->region = AWS_FORMAT(arena, "%s", region ? region : "us-east-1");
    bool is_virtual = is_bucket_in_host(options->addressing_style, &profile, endpoint, place->bucket);
    return place_at_endpoint(arena, endpoint ? endpoint : amazon_s3_url(scratch, &profile, place->region), is_virtual, place, reason);
}

enum err s3_place_find(struct arena *arena, const struct store_options *options, struct s3_place *place,
                       char reason[static STORE_REASON_MAX])
{
    LOCAL_ARENA(scratch, AWS_ARENA_BYTES);
    enum err err = parse_s3_url(arena, options->url, place, reason);
    if (!err) err = place_by_profile(arena, &scratch, options, place, reason);
    return err;
}

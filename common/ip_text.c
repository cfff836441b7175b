#include "common/ip_text.h"

#include "common/str.h"

#include <stdio.h>

#define GROUPS 8 /* of 16 bits in an IPv6 address */

/* "1.2.3.4": four numbers without leading zeros. */
static bool read_v4(struct slice text, uint8_t bytes[static 4])
{
    struct slice part;
    size_t count = 0;
    while (str_split(&text, '.', &part)) {
        int64_t number = 0;
        bool is_number = part.n > 0 && part.n <= 3 && (part.p[0] != '0' || part.n == 1) && str_parse_i64(part, &number);
        if (!is_number || number < 0 || number > 255 || count == 4) return false;
        bytes[count++] = (uint8_t)number;
    }
    return count == 4;
}

static int hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9') return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static bool read_group(struct slice text, uint16_t *group)
{
    unsigned value = 0;
    for (size_t i = 0; i < text.n; i++) {
        int digit = hex_digit(text.p[i]);
        if (digit < 0) return false;
        value = value * 16 + (unsigned)digit;
    }
    *group = (uint16_t)value;
    return text.n > 0 && text.n <= 4;
}

/* Reads the groups on one side of "::", or those of an address without it. The last one may be an IPv4 address. Returns false if there are
 * too many, or if something else stands there. */
static bool read_groups(struct slice text, bool may_end_in_v4, uint16_t groups[static GROUPS], size_t *count)
{
    struct slice part;
    uint8_t v4[4];
    *count = 0;
    if (text.n == 0) return true;
    while (str_split(&text, ':', &part)) {
        bool is_last = slice_is_null(text);
        if (is_last && may_end_in_v4 && *count + 2 <= GROUPS && read_v4(part, v4)) {
            groups[(*count)++] = (uint16_t)(v4[0] << 8 | v4[1]);
            groups[(*count)++] = (uint16_t)(v4[2] << 8 | v4[3]);
        } else if (*count == GROUPS || !read_group(part, &groups[(*count)++])) {
            return false;
        }
    }
    return true;
}

static bool read_v6(struct slice text, uint16_t groups[static GROUPS])
{
    uint16_t tail[GROUPS];
    size_t before = 0, after = 0, gap = 0;
    while (gap + 1 < text.n && (text.p[gap] != ':' || text.p[gap + 1] != ':')) gap++;
    bool has_gap = gap + 1 < text.n;
    if (!has_gap) return read_groups(text, true, groups, &before) && before == GROUPS;
    if (!read_groups(slice_make(text.p, gap), false, groups, &before)) return false;
    if (!read_groups(slice_make(text.p + gap + 2, text.n - gap - 2), true, tail, &after) || before + after >= GROUPS) return false;
    for (size_t i = before; i < GROUPS; i++) groups[i] = i < GROUPS - after ? 0 : tail[i - (GROUPS - after)];
    return true;
}

/* Finds the longest run of at least two zeros; of equally long ones the first. */
static size_t find_zeros(const uint16_t groups[static GROUPS], size_t *length)
{
    size_t best = GROUPS;
    *length = 1;
    for (size_t from = 0; from < GROUPS; from++) {
        size_t to = from;
        while (to < GROUPS && groups[to] == 0) to++;
        if (to - from > *length) best = from, *length = to - from;
    }
    return best;
}

static void print_v6(const uint16_t groups[static GROUPS], char address[static IP_TEXT_MAX])
{
    size_t zeros = 0, from = find_zeros(groups, &zeros), n = 0;
    bool ends_in_v4 = from == 0 && zeros == 6;
    for (size_t i = 0; i < GROUPS; i++) {
        if (i == from) {
            n += (size_t)snprintf(address + n, IP_TEXT_MAX - n, "::");
            i += zeros - 1;
        } else if (i == 6 && ends_in_v4) {
            (void)snprintf(address + n, IP_TEXT_MAX - n, "%d.%d.%d.%d", groups[6] >> 8, groups[6] & 255, groups[7] >> 8, groups[7] & 255);
            return;
        } else {
            n += (size_t)snprintf(address + n, IP_TEXT_MAX - n, "%s%x", n && address[n - 1] != ':' ? ":" : "", groups[i]);
        }
    }
}

bool ip_text_canonical(struct slice text, char address[static IP_TEXT_MAX])
{
    uint16_t groups[GROUPS];
    uint8_t v4[4];
    bool is_v4 = read_v4(text, v4);
    if (!is_v4 && !read_v6(text, groups)) return false;
    bool is_mapped = !is_v4 && groups[5] == 0xffff;
    for (size_t i = 0; is_mapped && i < 5; i++) is_mapped = groups[i] == 0;
    if (is_mapped)
        v4[0] = (uint8_t)(groups[6] >> 8), v4[1] = (uint8_t)groups[6], v4[2] = (uint8_t)(groups[7] >> 8), v4[3] = (uint8_t)groups[7];
    if (is_v4 || is_mapped)
        (void)snprintf(address, IP_TEXT_MAX, "%d.%d.%d.%d", v4[0], v4[1], v4[2], v4[3]);
    else
        print_v6(groups, address);
    return true;
}

bool is_loopback_host(const char *host)
{
    bool is_numeric = host[strspn(host, "0123456789.")] == '\0'; /* a name may begin with "127." too, and lead anywhere */
    return strcmp(host, "localhost") == 0 || (is_numeric && strncmp(host, "127.", 4) == 0) || strcmp(host, "::1") == 0;
}

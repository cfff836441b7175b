/* The headers with which a producer delays a record for share groups. */
#ifndef SKIFF_PROTO_RECORDS_DELAY_HEADER_H
#define SKIFF_PROTO_RECORDS_DELAY_HEADER_H

#include "common/str.h"
#include "proto/records/record_batch.h"

#define SHARE_HEADER_DELIVER_AT "deliver-at" /* milliseconds since 1970, in decimal digits */
#define SHARE_HEADER_DELAY      "delay-ms"   /* after the record's timestamp */
#define SHARE_OPENED_BYTES_MAX  (16u << 20)  /* share groups do not look into a record batch that expands further */

struct delay_header {
    bool is_present, is_time;
    int64_t ms;
};

/* Reads the rest of the record's headers. The last one with a number counts. */
static inline struct delay_header record_delay_header(struct record *record)
{
    struct delay_header found = {0};
    int64_t number = 0;
    for (struct record_header header; record_next_header(record, &header);) {
        bool is_time = slice_equal_str(header.key, SHARE_HEADER_DELIVER_AT);
        if ((is_time || slice_equal_str(header.key, SHARE_HEADER_DELAY)) && header.value.n > 0 &&
            str_parse_i64(str_trim(header.value), &number))
            found = (struct delay_header){true, is_time, number};
    }
    return found;
}

#endif

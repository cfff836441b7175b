/* libsnappy, which is loaded on first use, since it brings libstdc++ into the process. Private to proto/. */
#ifndef SKIFF_PROTO_RECORDS_SNAPPY_H
#define SKIFF_PROTO_RECORDS_SNAPPY_H

#include "common/attr.h"
#include "common/err.h"

#include <stddef.h>

/* The functions of snappy-c.h; status 0 is success. */
struct snappy {
    unsigned (*compress)(const char *in, size_t in_size, char *out, size_t *out_size);
    unsigned (*uncompress)(const char *in, size_t in_size, char *out, size_t *out_size);
    unsigned (*uncompressed_length)(const char *in, size_t in_size, size_t *size);
    size_t (*max_compressed_length)(size_t size);
};

/* ERR_NO_SNAPPY: the library is not installed. */
enum err snappy_load(struct snappy *snappy);

#endif

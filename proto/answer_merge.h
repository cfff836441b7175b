/* Makes one answer of those that several servers gave to the same request, when each has only some of the things that it names. Driven by
 * the schema, like the codec. No state: any thread. */
#ifndef SKIFF_PROTO_ANSWER_MERGE_H
#define SKIFF_PROTO_ANSWER_MERGE_H

#include <stdint.h>

/* Both are decoded responses of this API and version, whose lists have the order of the request. Each entry with an error code becomes the
 * better of the two: success is best, and an error that only says "not here" is worst. `into` may then point into the memory of `from`. */
void answer_merge(int16_t api_key, int16_t api_version, void *into, const void *from);

#endif

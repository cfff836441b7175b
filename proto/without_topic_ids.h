/* librdkafka 2.4 to 2.8 uses freed memory when it sees a new id for a topic that it knows (its issue 4964). So Skiff's tools give such
 * a library this software name, to which a broker tells no topic ids.
 *
 * Metadata keeps its version, and has ids of zero. The library cannot read version 9 if the topics have short names, because it sizes
 * its memory by the response, and below version 9 it ignores leader epochs. */
#ifndef SKIFF_PROTO_WITHOUT_TOPIC_IDS_H
#define SKIFF_PROTO_WITHOUT_TOPIC_IDS_H

#define SOFTWARE_WITHOUT_TOPIC_IDS   "librdkafka-no-topic-ids"
#define LAST_FETCH_WITHOUT_TOPIC_IDS 12

#endif

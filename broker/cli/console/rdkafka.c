#include "broker/cli/console/rdkafka.h"

#include "common/library.h"

#define RDKAFKA_FILE "librdkafka.so.1"

const char *rdkafka_load(struct rdkafka *rd)
{
#ifdef SKIFF_STATIC
#define RDKAFKA(name) rd->name = rd_kafka_##name;
#include "broker/cli/console/rdkafka.def"
    RDKAFKA(message_leader_epoch)
#undef RDKAFKA
    return NULL;
#else
    static const char *const required[] = {
#define RDKAFKA(name) "rd_kafka_" #name,
#include "broker/cli/console/rdkafka.def"
#undef RDKAFKA
        NULL};
    static const char *const optional[] = {"rd_kafka_message_leader_epoch", NULL};
    (void)library_open(RDKAFKA_FILE, optional, &rd->message_leader_epoch);
    return library_open(RDKAFKA_FILE, required, rd);
#endif
}

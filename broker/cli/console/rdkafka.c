#include "broker/cli/console/rdkafka.h"

#include <dlfcn.h>
#include <stdbool.h>

static bool find_rdkafka_function(void *file, const char *name, void *function)
{
    *(void **)function = dlsym(file, name);
    return *(void **)function != NULL;
}

const char *rdkafka_load(struct rdkafka *rd)
{
    void *file = dlopen("librdkafka.so.1", RTLD_LAZY | RTLD_LOCAL);
    if (!file) return dlerror();
#define RDKAFKA(name)                                                                                                                      \
    if (!find_rdkafka_function(file, "rd_kafka_" #name, &rd->name)) return dlerror();
#include "broker/cli/console/rdkafka.def"
#undef RDKAFKA
    (void)find_rdkafka_function(file, "rd_kafka_message_leader_epoch", &rd->message_leader_epoch);
    return NULL;
}

/* The small languages of the settings: mapping rules, JAAS entries and SCRAM users. The input is a value, a line break, and the subject of
 * a certificate or a Kerberos principal. Each is read, or refused with a reason. */
#include "common/assert.h"
#include "common/mem.h"
#include "common/str.h"
#include "proto/auth/jaas.h"
#include "proto/auth/kerberos_rules.h"
#include "proto/auth/principal_rules.h"
#include "proto/auth/scram.h"
#include "tests/fuzz/fuzz.h"

static void fuzz_kerberos_rules(struct slice value, const char *principal)
{
    char reason[SETTING_REASON_MAX] = "";
    struct kerberos_rules *rules = kerberos_rules_create(value, reason);
    ASSERT(rules || *reason);
    char *name = rules ? kerberos_rules_apply(rules, principal, "CORP") : NULL;
    ASSERT(!name || (*name && strlen(name) <= PRINCIPAL_BYTES_MAX && !strpbrk(name, "/@")));
    mem_free(name);
    kerberos_rules_destroy(rules);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char reason[SETTING_REASON_MAX] = "";
    struct slice subject = slice_make(data, size), value;
    struct jaas_entry *entries = NULL;
    struct scram_user user;
    struct arena arena;
    if (!str_split(&subject, '\n', &value)) return 0;
    arena_init(&arena, SIZE_MAX);
    struct principal_rules *rules = principal_rules_create(value, reason);
    ASSERT(rules || *reason);
    char *name = rules ? principal_rules_apply(rules, (const char *)arena_printf(&arena, "%.*s", SLICE_ARG(subject)).p) : NULL;
    ASSERT(!name || (*name && strlen(name) <= PRINCIPAL_BYTES_MAX));
    mem_free(name);
    principal_rules_destroy(rules);
    fuzz_kerberos_rules(value, ARENA_TEXT(&arena, "%.*s", SLICE_ARG(subject)));
    if (!jaas_parse(value, &arena, &entries))
        for (const struct jaas_option *option = entries ? entries->options : NULL; option; option = option->next)
            ASSERT(option->value.n <= size && option->value.p[option->value.n] == '\0');
    if (!scram_take_user(&value, &arena, &user)) ASSERT(user.name.n > 0 && scram_is_mechanism(user.mechanism));
    arena_deinit(&arena);
    return 0;
}

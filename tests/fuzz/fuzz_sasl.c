/* SASL exchanges: the input is a byte for the mechanism, and two messages with a line break between them. A server accepts nobody who
 * does not know the password, and a client believes no server that does not. */
#include "common/assert.h"
#include "common/str.h"
#include "proto/auth/sasl.h"
#include "tests/fuzz/fuzz.h"

#define PASSWORD "only-plain-is-told-this"

static const uint8_t RANDOM[SCRAM_RANDOM_BYTES] = {0};

static bool renew_no_keys(void *user) { return user != NULL; }

static enum sasl_verdict find_fuzzed_account(void *, enum scram_mechanism mechanism, struct slice name, bool is_token,
                                             struct scram_account *account)
{
    static const uint8_t key[64] = {1};
    struct slice sized = slice_make(key, digest_size(scram_digest(mechanism)));
    if (!slice_equal_str(name, "u")) return SASL_REFUSED;
    *account = (struct scram_account){SCRAM_ITERATIONS_MIN, SLICE_LITERAL("salt"), sized, sized, is_token ? "User:owner" : NULL, INT64_MAX};
    return SASL_ACCEPTED;
}

static void fuzz_sasl_server(enum sasl_mechanism mechanism, struct slice first, struct slice second)
{
    struct jaas_option password = {.name = SLICE_LITERAL("user_u"), .value = SLICE_LITERAL(PASSWORD)};
    struct jaas_entry users = {.options = &password};
    struct sasl_rules rules = {.plain = &users, .renew_keys = renew_no_keys, .find_account = find_fuzzed_account};
    struct sasl_server server;
    struct slice reply;
    sasl_server_init(&server, &rules, mechanism, RANDOM);
    enum sasl_verdict verdict = sasl_server_step(&server, first, 0, &reply);
    if (verdict == SASL_GOES_ON) verdict = sasl_server_step(&server, second, 0, &reply);
    ASSERT(verdict != SASL_GOES_ON && (verdict != SASL_REFUSED || (server.wrong && server.for_client)));
    if (verdict == SASL_ACCEPTED)
        ASSERT(mechanism == SASL_PLAIN && strcmp(server.principal, "User:u") == 0 && memmem(first.p, first.n, PASSWORD, strlen(PASSWORD)));
    sasl_server_deinit(&server);
}

static void fuzz_sasl_client(enum sasl_mechanism mechanism, struct slice first, struct slice second)
{
    static struct sasl_login login = {.user = "u", .password = PASSWORD};
    struct sasl_client client;
    struct slice reply;
    login.mechanism = mechanism;
    (void)sasl_client_init(&client, &login, RANDOM);
    enum sasl_verdict verdict = sasl_client_step(&client, first, &reply);
    if (verdict == SASL_GOES_ON) verdict = sasl_client_step(&client, second, &reply);
    ASSERT(verdict == SASL_REFUSED);
    sasl_client_deinit(&client);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2 || !crypto_load()) return 0;
    enum sasl_mechanism mechanism = (enum sasl_mechanism)(data[0] % SASL_GSSAPI); /* MIT's library reads the messages of that one */
    struct slice second = slice_make(data + 1, size - 1), first;
    (void)str_split(&second, '\n', &first);
    if (slice_is_null(second)) second = SLICE_LITERAL("");
    fuzz_sasl_server(mechanism, first, second);
    if (scram_is_mechanism(mechanism)) fuzz_sasl_client(mechanism, first, second);
    return 0;
}

/* Listeners as people write them: capitals or not, said twice, with a template's placeholders left in (common/config/listeners.h). */
#include "common/config/listeners.h"
#include "common/mem.h"
#include "tests/support/suite.h"

#include <stdio.h>

static void on_warning(void *, const char *) {}

/* What `reason` says, or "" when the listeners are good. */
static enum err parse(const char *text, struct listeners *listeners, char reason[static CONFIG_LINE_MAX])
{
    struct config *config = mem_alloc(sizeof *config);
    config_init(config, on_warning, NULL);
    reason[0] = '\0';
    ck_assert_msg(config_load(config, "server.properties", slice_str(text)) == ERR_OK, "%s", config->error);
    ck_assert_msg(config_finish(config) == ERR_OK, "%s", config->error);
    enum err err = listeners_parse(listeners, config, "machine", reason);
    config_deinit(config);
    mem_free(config);
    return err;
}

#define COMBINED "process.roles=broker,controller\ncontroller.quorum.voters=0@localhost:9093\n"

/* Each is the same node as the first. */
static const char *const alike[] = {
    COMBINED "listeners=INTERNAL://localhost:9092,CONTROLLER://localhost:9093\nadvertised.listeners=INTERNAL://b0.example:9092\n"
             "listener.security.protocol.map=INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT\ninter.broker.listener.name=INTERNAL\n"
             "controller.listener.names=CONTROLLER\n",
    COMBINED "listeners=internal://localhost:9092,controller://localhost:9093\nadvertised.listeners=INTERNAL://b0.example:9092\n"
             "listener.security.protocol.map=Internal:plaintext,CONTROLLER:Plaintext\ninter.broker.listener.name=Internal\n"
             "controller.listener.names=CONTROLLER\n",
    COMBINED "listeners=INTERNAL://localhost:9092,CONTROLLER://localhost:9093,INTERNAL://localhost:9092\n"
             "advertised.listeners=INTERNAL://b0.example:9092,INTERNAL://b0.example:9092\n"
             "listener.security.protocol.map=INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT\ninter.broker.listener.name=INTERNAL\n"
             "controller.listener.names=CONTROLLER,controller\ncontroller.quorum.voters=0@localhost:9093,0@localhost:9093\n",
};

START_TEST(capitals_and_repetitions_change_nothing)
{
    struct listeners listeners;
    char reason[CONFIG_LINE_MAX];
    ck_assert_msg(parse(alike[_i], &listeners, reason) == ERR_OK, "%s", reason);
    ck_assert_uint_eq(listeners.count, 2);
    ck_assert_uint_eq(listeners.voter_count, 1);
    ck_assert_uint_eq(listeners.inter_broker, 0);
    ck_assert(!listeners.items[0].is_controller && listeners.items[1].is_controller);
    ck_assert_str_eq(listeners.items[0].advertised_host, "b0.example");
    ck_assert_ptr_eq(listeners_find(&listeners, SLICE_LITERAL("Internal")), &listeners.items[0]);
}
END_TEST

#define ADVERTISED "advertised.listeners=PLAINTEXT://"

static const struct {
    const char *text, *reason;
} wrong[] = {
    {"listeners=PLAINTEXT://:9092,plaintext://:9093", "listeners: the name plaintext is given twice"},
    {ADVERTISED "${POD_HOST}:9092",
     "advertised.listeners: PLAINTEXT://${POD_HOST}:9092: the host is ${POD_HOST}: a placeholder that nothing "
     "has filled in: put the real host there"},
    {ADVERTISED "<your-ip>:9092", "the host is <your-ip>: a placeholder"},
    {ADVERTISED "{{ ansible_host }}:9092", "the host is {{ ansible_host }}: a placeholder"},
    {ADVERTISED "$HOSTNAME:9092", "the host is $HOSTNAME: a placeholder"},
    {ADVERTISED "%COMPUTERNAME%:9092", "the host is %COMPUTERNAME%: a placeholder"},
    {ADVERTISED "my host:9092", "the host is my host: leave out the blank"},
    {ADVERTISED " host:9092", "leave out the blank"},
    {ADVERTISED "\"host\":9092", "PLAINTEXT://\"host\":9092: leave out the quotes"},
    {"advertised.listeners=\"PLAINTEXT://host:9092\"", "\"PLAINTEXT://host:9092\": leave out the quotes"},
    {"advertised.host.name='host'", "leave out the quotes"},
    {"advertised.host.name=${HOST}", "the host is ${HOST}: a placeholder"},
    {ADVERTISED "host:9092:9092", "PLAINTEXT://host:9092:9092: the host is host:9092: there is a colon too many"},
    {"listeners=PLAINTEXT://:1;CONTROLLER://:2", "listeners are separated by commas"},
    {"listeners=PLAINTEXT://:1 CONTROLLER://:2", "listeners are separated by commas"},
    {ADVERTISED "http://host:9092", "the host is http://host: give a host, not a URL"},
    {ADVERTISED "b\xc3\xbcro:9092", "the host is b\xc3\xbcro: a host has only letters, digits, dots and hyphens"},
    {"listeners=PLAINTEXT://${POD_IP}:9092", "listeners: PLAINTEXT://${POD_IP}:9092: the host is ${POD_IP}: a placeholder"},
    {"listeners='PLAINTEXT://:9092'", "listeners: 'PLAINTEXT://:9092': leave out the quotes"},
    {"controller.listener.names=C\nlisteners=PLAINTEXT://:1,C://:2\ncontroller.quorum.voters=0@<host>:2",
     "the host is <host>: a placeholder"},
    {"controller.quorum.voters=0@a:1,0@b:1", "controller.quorum.voters: node 0 is named twice"},
    {ADVERTISED "a:9092,PLAINTEXT://b:9092", "advertised.listeners: PLAINTEXT has two addresses: clients are told one"},
    {"listeners=PLAINTEXT://:1,CONTROLLER://:2\ncontroller.listener.names=CONTROLER",
     "listener CONTROLLER has no protocol: name it in controller.listener.names if controllers use it, else add CONTROLLER:PLAINTEXT to"},
    /* Brokers would talk in the clear. */
    {"security.inter.broker.protocol=SSL", "security.inter.broker.protocol=SSL: no listener for clients has that name"},
    {"inter.broker.listener.name=PLAINTEXT\nsecurity.inter.broker.protocol=SASL_SSL", "not both"},
};

START_TEST(what_clients_could_not_use_is_refused_with_the_reason)
{
    struct listeners listeners;
    char reason[CONFIG_LINE_MAX];
    ck_assert_int_eq(parse(wrong[_i].text, &listeners, reason), ERR_INVALID);
    ck_assert_msg(strstr(reason, wrong[_i].reason) != NULL, "%s", reason);
}
END_TEST

static const char *const hosts[] = {"localhost", "kafka_1.my-net", "10.0.0.1", "[2001:db8::1]", "[fe80::1%eth0]", "[::1]", "b0"};

START_TEST(hosts_that_kafka_takes_are_taken)
{
    struct listeners listeners;
    char reason[CONFIG_LINE_MAX], text[128];
    (void)snprintf(text, sizeof text, ADVERTISED "%s:9092", hosts[_i]);
    ck_assert_msg(parse(text, &listeners, reason) == ERR_OK, "%s", reason);
}
END_TEST

/* Without a host, clients are told the one that they would be told anyway. */
static const struct {
    const char *text, *host;
} hostless[] = {
    {ADVERTISED ":19092", "machine"},
    {"listeners=PLAINTEXT://b0.example:9092\n" ADVERTISED ":19092", "b0.example"},
    {"port=9092\nadvertised.port=19092", "machine"},
    {"host.name=b0.example\nadvertised.port=19092", "b0.example"},
};

START_TEST(an_advertised_port_needs_no_host)
{
    struct listeners listeners;
    char reason[CONFIG_LINE_MAX];
    ck_assert_msg(parse(hostless[_i].text, &listeners, reason) == ERR_OK, "%s", reason);
    ck_assert_str_eq(listeners.items[0].advertised_host, hostless[_i].host);
    ck_assert_int_eq(listeners.items[0].advertised_port, 19092);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(capitals_and_repetitions_change_nothing, 0, (int)(sizeof alike / sizeof *alike)),
        TEST_LOOP(what_clients_could_not_use_is_refused_with_the_reason, 0, (int)(sizeof wrong / sizeof *wrong)),
        TEST_LOOP(hosts_that_kafka_takes_are_taken, 0, (int)(sizeof hosts / sizeof *hosts)),
        TEST_LOOP(an_advertised_port_needs_no_host, 0, (int)(sizeof hostless / sizeof *hostless)),
    };
    return check_main("listeners", tests, COUNT_OF(tests), NULL, NULL);
}

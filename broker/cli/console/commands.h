/* The commands that produce and consume (docs/CONSOLE.md). They return the exit status. */
#ifndef SKIFF_BROKER_CLI_CONSOLE_COMMANDS_H
#define SKIFF_BROKER_CLI_CONSOLE_COMMANDS_H

int command_console_producer(int argc, char **argv);
int command_console_consumer(int argc, char **argv);
int command_producer_perf_test(int argc, char **argv);
int command_consumer_perf_test(int argc, char **argv);

#endif

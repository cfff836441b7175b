/* Kafka's admin tools (docs/TOOLS.md). Each returns the exit status; argv[0] is the name under which it was started. Main thread. */
#ifndef SKIFF_BROKER_TOOLS_TOOLS_H
#define SKIFF_BROKER_TOOLS_TOOLS_H

int command_topics(int argc, char **argv);

#endif

/* --exit-with-parent: a node that a test suite has started does not outlive it, even if the suite is killed. */
#ifndef SKIFF_BROKER_PROCESS_PARENT_WATCH_H
#define SKIFF_BROKER_PROCESS_PARENT_WATCH_H

#include <signal.h>

/* Not SIGTERM: the parent may have sent one just before its end, and a second one would end the node at once. */
#define PARENT_GONE_SIGNAL SIGUSR2

/* This process gets PARENT_GONE_SIGNAL when its parent has ended. Until a handler is set, that signal ends it. */
void parent_watch_start(void);

#endif

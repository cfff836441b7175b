#include "broker/process/parent_watch.h"

#include "common/assert.h"

#include <pthread.h>
#include <stdint.h>
#include <unistd.h>

#define LOOK_US 100000

/* PR_SET_PDEATHSIG would not do: it fires when the *thread* ends that started this process, and Java and Go end threads at any time. */
static void *await_parent_end(void *parent)
{
    while (getppid() == (pid_t)(intptr_t)parent) (void)usleep(LOOK_US);
    (void)kill(getpid(), PARENT_GONE_SIGNAL);
    return NULL;
}

void parent_watch_start(void)
{
    pthread_t thread;
    int failed = pthread_create(&thread, NULL, await_parent_end, (void *)(intptr_t)getppid()) || pthread_detach(thread);
    ASSERT(!failed);
}

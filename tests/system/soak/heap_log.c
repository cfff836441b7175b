/* A library for LD_PRELOAD. Once a second it appends the number of allocated bytes to the file that HEAP_LOG names.
 * Resident memory cannot show a slow leak, because most of it is free memory that malloc keeps, and that follows the load. */
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void *log_heap(void *path)
{
    int file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    for (;;) {
        sleep(1);
        struct mallinfo2 heap = mallinfo2();
        if (dprintf(file, "%zu\n", heap.uordblks + heap.hblkhd) < 0) abort();
    }
    return NULL;
}

/* The thread blocks all signals, so that they reach the node's own threads. */
__attribute__((constructor)) static void start_heap_log(void)
{
    sigset_t all, before;
    pthread_t thread;
    char *path = getenv("HEAP_LOG");
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (!path || pthread_create(&thread, NULL, log_heap, path) != 0) abort();
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

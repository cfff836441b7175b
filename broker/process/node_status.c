#include "broker/process/node_status.h"

#include "common/os/os.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define STATUS_NAME "skiff-node-status"

int node_status_create(void) { return os_anonymous_file(STATUS_NAME); }

int node_status_open(int pid)
{
    static const char wanted[] = "/memfd:" STATUS_NAME;
    char path[32], target[sizeof wanted - 1];
    int fd = -1;
    (void)snprintf(path, sizeof path, "/proc/%d/fd", pid);
    DIR *dir = opendir(path);
    if (!dir) return -1;
    for (const struct dirent *entry; fd < 0 && (entry = readdir(dir));)
        if (readlinkat(dirfd(dir), entry->d_name, target, sizeof target) == sizeof target && memcmp(target, wanted, sizeof target) == 0)
            fd = openat(dirfd(dir), entry->d_name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    (void)closedir(dir);
    return fd;
}

void node_status_write(int fd, const struct node_status *status)
{
    if (fd >= 0 && pwrite(fd, status, sizeof *status, 0) < 0) perror("skiff: server-stop may not find this node");
}

bool node_status_read(int fd, int pid, struct node_status *status)
{
    if (fd < 0 || pread(fd, status, sizeof *status, 0) != sizeof *status) return false;
    status->config[sizeof status->config - 1] = status->tree[sizeof status->tree - 1] = '\0';
    status->cluster_id[sizeof status->cluster_id - 1] = '\0';
    return status->pid == pid;
}

bool node_status_of(int pid, struct node_status *status)
{
    int fd = node_status_open(pid);
    bool is_read = node_status_read(fd, pid, status);
    if (fd >= 0) (void)close(fd);
    return is_read;
}

#include "broker/process/data_place.h"

#include "broker/process/refuse.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <ftw.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define SYSTEM_PLACE     "/var/lib/skiff"
#define THROWAWAY_PREFIX "skiff-throwaway-"
#define OPEN_DIRS_MAX    8
#define KAFKA_PLACE      "/tmp/kafka-logs"   /* where Kafka, and Skiff up to 0.3.0, put the data of a config without log.dirs */
#define CONFIG_MARK      ".used-with-config" /* keeps the lasting place in use when something else fills KAFKA_PLACE later */

/* Returns the path in an environment variable, or "". Only absolute paths count, as the XDG base directory specification says. */
static const char *place_path_of(const char *variable)
{
    const char *path = getenv(variable);
    return path && path[0] == '/' ? path : "";
}

/* For a service without HOME: root gets a place in /var/lib, other users get their home from the system's list of users. */
static void find_service_place(char *path, size_t size)
{
    const struct passwd *user = getpwuid(geteuid());
    if (geteuid() == 0)
        (void)snprintf(path, size, "%s", SYSTEM_PLACE);
    else if (user && user->pw_dir && user->pw_dir[0] == '/')
        (void)snprintf(path, size, "%s/.local/share/skiff", user->pw_dir);
}

/* STATE_DIRECTORY is a list: systemd sets it for a service with StateDirectory=. */
void data_place_find_lasting(char *path, size_t size)
{
    const char *state = place_path_of("STATE_DIRECTORY"), *data = place_path_of("XDG_DATA_HOME"), *home = place_path_of("HOME");
    path[0] = '\0';
    if (*state)
        (void)snprintf(path, size, "%.*s", (int)strcspn(state, ":"), state);
    else if (*data)
        (void)snprintf(path, size, "%s/skiff", data);
    else if (*home)
        (void)snprintf(path, size, "%s/.local/share/skiff", strcmp(home, "/") ? home : "");
    else
        find_service_place(path, size);
}

bool data_place_make_directory(char *path)
{
    for (char *slash = path; (slash = strchr(slash + 1, '/'));) {
        *slash = '\0';
        bool failed = mkdir(path, 0750) != 0 && errno != EEXIST;
        *slash = '/';
        if (failed) return false;
    }
    if (mkdir(path, 0700) != 0 && errno != EEXIST) return false;
    return access(path, R_OK | W_OK | X_OK) == 0;
}

/* Every node holds this lock on its directory, also one that got the directory from its config. */
static bool is_used_by_a_node(const char *path)
{
    char lock[PATH_BYTES_MAX + 8];
    (void)snprintf(lock, sizeof lock, "%s/.lock", path);
    int fd = open(lock, O_RDWR | O_CLOEXEC);
    if (fd < 0) return false;
    bool is_used = flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    (void)close(fd);
    return is_used;
}

/* If two nodes start at the same time, the lock on the directory itself decides. It ends with the process. */
static bool take_place(struct data_place *place)
{
    place->lock = open(place->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_taken = place->lock >= 0 && flock(place->lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    if (!is_taken && !is_used_by_a_node(place->path)) return true;
    if (place->lock >= 0) (void)close(place->lock);
    return false;
}

static const char *temporary_base(void)
{
    const char *base = getenv("TMPDIR");
    return base && *base ? base : "/tmp";
}

static bool find_node_place(char path[static PATH_BYTES_MAX], int32_t node_id)
{
    char base[PATH_BYTES_MAX - 32];
    data_place_find_lasting(base, sizeof base);
    (void)snprintf(path, PATH_BYTES_MAX, "%s/node-%d", base, node_id);
    return *base || refuse_start("there is no HOME for the data: name a directory in log.dirs");
}

static bool has_entry(const char *directory, const char *name)
{
    char path[PATH_BYTES_MAX + 32];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    return access(path, F_OK) == 0;
}

bool data_place_find_for_config(char path[static PATH_BYTES_MAX], int32_t node_id)
{
    char base[PATH_BYTES_MAX - 32];
    bool has_kafka_place = has_entry(KAFKA_PLACE, "meta.properties") || has_entry(KAFKA_PLACE, "controller");
    data_place_find_lasting(base, sizeof base);
    if ((*base || !has_kafka_place) && !find_node_place(path, node_id)) return false;
    if (has_kafka_place && !(*base && has_entry(path, CONFIG_MARK))) (void)snprintf(path, PATH_BYTES_MAX, "%s", KAFKA_PLACE);
    return true;
}

static bool take_lasting_place(struct data_place *place)
{
    if (!data_place_make_directory(place->path))
        return refuse_start("cannot use %s for the data: %s: name another directory in log.dirs", place->path, strerror(errno));
    return take_place(place) ||
           refuse_start("another node uses %s: stop it, or give this one another node.id or log.dirs. With --port 0 a node needs neither, "
                        "and its data is removed on exit",
                        place->path);
}

bool data_place_choose(struct data_place *place, int32_t node_id)
{
    *place = (struct data_place){.lock = -1};
    return find_node_place(place->path, node_id) && take_lasting_place(place);
}

bool data_place_take_for_config(const char *path)
{
    struct data_place place = {.lock = -1};
    if (strcmp(path, KAFKA_PLACE) == 0) return true;
    (void)snprintf(place.path, sizeof place.path, "%s", path);
    if (!take_lasting_place(&place)) return false;
    int mark = openat(place.lock, CONFIG_MARK, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return (mark >= 0 && close(mark) == 0) || refuse_start("cannot write in %s: %s", path, strerror(errno));
}

/* ---- throwaway directories ----------------------------------------------------------------------------------------- */

static int remove_throwaway_entry(const char *path, const struct stat *, int, struct FTW *)
{
    (void)remove(path);
    return 0;
}

/* Follows no link. */
static void remove_throwaway(const char *path) { (void)nftw(path, remove_throwaway_entry, OPEN_DIRS_MAX, FTW_DEPTH | FTW_PHYS); }

/* A node locks its directory before it puts anything into it. So a directory with content and without a lock has lost its node. */
static void remove_if_abandoned(const char *name)
{
    char path[PATH_BYTES_MAX];
    struct stat status;
    (void)snprintf(path, sizeof path, "%s/%s", temporary_base(), name);
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return;
    bool was_ours = fstat(fd, &status) == 0 && status.st_uid == geteuid() && faccessat(fd, "controller", F_OK, 0) == 0;
    if (was_ours && flock(fd, LOCK_EX | LOCK_NB) == 0 && !is_used_by_a_node(path)) remove_throwaway(path);
    (void)close(fd);
}

bool data_place_choose_throwaway(struct data_place *place)
{
    DIR *dir = opendir(temporary_base());
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        if (fnmatch(THROWAWAY_PREFIX "??????", entry->d_name, 0) == 0) remove_if_abandoned(entry->d_name);
    if (dir) (void)closedir(dir);
    *place = (struct data_place){.lock = -1};
    (void)snprintf(place->path, sizeof place->path, "%s/" THROWAWAY_PREFIX "XXXXXX", temporary_base());
    place->is_throwaway = mkdtemp(place->path) != NULL;
    if (!place->is_throwaway)
        return refuse_start("cannot make a directory for data in %s: %s: name one with --override log.dirs=DIRECTORY", temporary_base(),
                            strerror(errno));
    (void)take_place(place); /* no other node has the new directory */
    return true;
}

void data_place_leave(const struct data_place *place)
{
    if (place->is_throwaway) remove_throwaway(place->path);
}

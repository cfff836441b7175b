/* os_confine() (common/os/os.h). Each case confines a child process, and asks about things that this test has made. */
#include "common/os/os.h"
#include "tests/support/suite.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#ifdef __linux__
#define LANDLOCK_CREATE 444

static char path[] = "/tmp/skiff-confine-XXXXXX";
static int memory_file;

static bool reads_file(void) { return open(path, O_RDONLY) >= 0; }
static bool writes_file(void) { return open(path, O_WRONLY) >= 0; }
static bool removes_file(void) { return unlink(path) == 0; }
static bool makes_socket(void) { return socket(AF_INET, SOCK_STREAM, 0) >= 0; }
static bool signals_itself_by_pid(void) { return kill(getpid(), 0) == 0; }
static bool chooses_signalled_process(void) { return fcntl(memory_file, F_SETOWN, getpid()) == 0; }

static bool starts_process(void)
{
    pid_t child = fork();
    if (child == 0) (void)syscall(SYS_exit_group, 0);
    return child > 0;
}

static bool reopens_memory_file(void)
{
    char name[32];
    (void)snprintf(name, sizeof name, "/proc/self/fd/%d", memory_file);
    return write(memory_file, "x", 1) == 1 && open(name, O_RDONLY) >= 0;
}

/* The child ends without the sanitizers' last checks, which need what it has lost. */
static bool succeeds(bool (*attempt)(void), bool is_confined)
{
    int status = 0;
    pid_t child = fork();
    if (child == 0 && is_confined) os_confine();
    if (child == 0) (void)syscall(SYS_exit_group, attempt());
    ck_assert(waitpid(child, &status, 0) == child && WIFEXITED(status));
    return WEXITSTATUS(status);
}

START_TEST(a_confined_process_keeps_only_its_descriptors)
{
    static bool (*const FORBIDDEN[])(void) = {writes_file,    makes_socket, signals_itself_by_pid, chooses_signalled_process,
                                              starts_process, removes_file};
    ck_assert_int_eq(close(mkstemp(path)), 0);
    memory_file = os_anonymous_file("test");
    ck_assert(succeeds(reopens_memory_file, true));
    bool has_landlock = syscall(LANDLOCK_CREATE, NULL, 0, 1) > 0;
    ck_assert(succeeds(reads_file, false) && succeeds(reads_file, true) != has_landlock);
    for (size_t i = 0; i < COUNT_OF(FORBIDDEN); i++)
        ck_assert_msg(!succeeds(FORBIDDEN[i], true) && succeeds(FORBIDDEN[i], false), "%zu", i);
    (void)close(memory_file);
}
END_TEST
#endif

int main(void)
{
#ifdef __linux__
    const struct test tests[] = {TEST(a_confined_process_keeps_only_its_descriptors)};
    return check_main("confine", tests, COUNT_OF(tests), NULL, NULL);
#else
    return 0;
#endif
}

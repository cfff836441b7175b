/* The main() of a program that holds all test files of a folder. It runs the one whose name it was started under. */
#include "tests/support/suite_main.h"

#include <stdio.h>
#include <string.h>

static struct suite_file *files;

void suite_register(struct suite_file *file)
{
    file->next = files;
    files = file;
}

static const char *without_folder(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

int main(int argc, char **argv)
{
    const char *wanted = without_folder(argc > 0 ? argv[0] : "");
    size_t length = strlen(wanted);
    for (const struct suite_file *file = files; file; file = file->next) {
        const char *name = without_folder(file->path);
        if (strncmp(name, wanted, length) == 0 && strcmp(name + length, ".c") == 0) return file->run();
    }
    (void)fprintf(stderr, "%s: start it through one of the links test_NAME in the folders beside it\n", wanted);
    return 2;
}

/* The test files of a folder share one program, because linking one for each takes longer than running them. */
#ifndef SKIFF_TESTS_SUPPORT_SUITE_MAIN_H
#define SKIFF_TESTS_SUPPORT_SUITE_MAIN_H

struct suite_file {
    const char *path;
    int (*run)(void);
    struct suite_file *next;
};
/* Before main(). The program keeps `file`. */
void suite_register(struct suite_file *file);

#endif

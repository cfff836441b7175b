/* `skiff server`: one node, from its config to its end. */
#ifndef SKIFF_BROKER_PROCESS_PROCESS_H
#define SKIFF_BROKER_PROCESS_PROCESS_H

/* Exit status. argv[0] is the command's own name. */
int process_run_server(int argc, char **argv);
/* The same for a node that `skiff server-stop` in the folder `tree` stops. */
int process_run_in_tree(const char *tree, int argc, char **argv);

#endif

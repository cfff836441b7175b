/* The course of a run: start the clients, watch them, drain, give the verdict, clean up. Main thread. */
#ifndef SKIFF_BROKER_CLI_VERIFY_RUN_H
#define SKIFF_BROKER_CLI_VERIFY_RUN_H

#include "broker/cli/verify/verifier.h"

/* Returns the exit status. Ends the process with it if a client does not stop. */
int verify_run(struct verifier *v);

#endif

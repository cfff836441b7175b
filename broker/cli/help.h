/* The help above single commands: the overview, and the verbs of a noun. Each function returns the exit status. */
#ifndef SKIFF_BROKER_CLI_HELP_H
#define SKIFF_BROKER_CLI_HELP_H

/* Fits a screen of 24 lines and 80 columns. */
int help_overview(void);
/* Each command and verb with its summary, a line each. */
int help_all(void);
int help_unknown_command(const char *typed);
/* For `skiff NOUN ...` without one of its verbs. `typed` is the word in the verb's place, or NULL. */
int help_without_verb(const char *noun, const char *typed, int argc, char **argv);

#endif

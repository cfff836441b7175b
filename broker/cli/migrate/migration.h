/* `skiff adopt` and `skiff export-kafka`: give the directories of a stopped node to the other program (docs/MIGRATION.md). */
#ifndef SKIFF_BROKER_CLI_MIGRATE_MIGRATION_H
#define SKIFF_BROKER_CLI_MIGRATE_MIGRATION_H

/* These return the exit status. */
int migration_adopt(int argc, char **argv);
int migration_export(int argc, char **argv);

#endif

/* `skiff adopt` and `skiff export-kafka`. */
#include "broker/cli/command/cli.h"
#include "broker/cli/migrate/migration.h"

int command_adopt(int argc, char **argv) { return migration_adopt(argc, argv); }
int command_export_kafka(int argc, char **argv) { return migration_export(argc, argv); }

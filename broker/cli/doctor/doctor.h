/* `skiff doctor` and `skiff health` (docs/DOCTOR.md): one examination from the client's side, told at length or in a line. */
#ifndef SKIFF_BROKER_CLI_DOCTOR_DOCTOR_H
#define SKIFF_BROKER_CLI_DOCTOR_DOCTOR_H

int command_doctor(int argc, char **argv);
int command_health(int argc, char **argv);

#endif

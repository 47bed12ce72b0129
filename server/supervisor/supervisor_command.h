/* supervisor_command - the entry point of `cairn server`, which becomes a supervisor if it is given a list of machines. */
#ifndef SERVER_SUPERVISOR_SUPERVISOR_COMMAND_H
#define SERVER_SUPERVISOR_SUPERVISOR_COMMAND_H

/* As the functions of server/start/server_command.h. */
int server_run(int argc, char **argv);

#endif

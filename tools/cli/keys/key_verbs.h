/* key_verbs - the verbs that handle the files of keys themselves, and so know their formats. Exit status: tools/cli/admin.h. */
#ifndef TOOLS_CLI_KEYS_KEY_VERBS_H
#define TOOLS_CLI_KEYS_KEY_VERBS_H

int credentials_run(int argc, char **argv);
int admin_master_key_run(int argc, char **argv);
int recovery_command_run(int argc, char **argv);
int ca_command_run(int argc, char **argv);

#endif

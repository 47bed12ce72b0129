/* identity_verbs - `cairn role`, `cairn account`, `cairn session` and `cairn access`; as those of admin.h. */
#ifndef TOOLS_CLI_SECURITY_IDENTITY_VERBS_H
#define TOOLS_CLI_SECURITY_IDENTITY_VERBS_H

int admin_role_run(int argc, char **argv);
int admin_account_run(int argc, char **argv);
int admin_session_run(int argc, char **argv);
int admin_access_run(int argc, char **argv);

#endif

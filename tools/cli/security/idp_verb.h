/* idp_verb - `cairn idp`: who vouches for people and programs; `cairn login`: keys on his word. Each returns the exit status. */
#ifndef TOOLS_CLI_SECURITY_IDP_VERB_H
#define TOOLS_CLI_SECURITY_IDP_VERB_H

int admin_idp_run(int argc, char **argv);
int login_run(int argc, char **argv);

#endif

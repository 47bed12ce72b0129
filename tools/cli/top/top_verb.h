/* top_verb - `cairn top`, as admin.h has the other verbs. ncurses sends only the characters that have changed. */
#ifndef TOOLS_CLI_TOP_TOP_VERB_H
#define TOOLS_CLI_TOP_TOP_VERB_H

int admin_top_run(int argc, char **argv);

#endif

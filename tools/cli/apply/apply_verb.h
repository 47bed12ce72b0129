/* apply_verb - `cairn apply`: read the file and the cluster, show the difference, ask, do it. See tools/cli/admin.h for what is
 * returned. */
#ifndef TOOLS_CLI_APPLY_APPLY_VERB_H
#define TOOLS_CLI_APPLY_APPLY_VERB_H

int apply_run(int argc, char **argv);

#endif

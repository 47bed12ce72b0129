/* usage_verb - `cairn usage`. */
#ifndef TOOLS_CLI_BUCKETS_USAGE_VERB_H
#define TOOLS_CLI_BUCKETS_USAGE_VERB_H

int admin_usage_run(int argc, char **argv);

#endif

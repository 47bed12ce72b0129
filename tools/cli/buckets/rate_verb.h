/* rate_verb - `cairn rate` */
#ifndef TOOLS_CLI_BUCKETS_RATE_VERB_H
#define TOOLS_CLI_BUCKETS_RATE_VERB_H

int admin_rate_run(int argc, char **argv); /* as those of tools/cli/admin.h */

#endif

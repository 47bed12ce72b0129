/* quota_verb - `cairn quota` */
#ifndef TOOLS_CLI_BUCKETS_QUOTA_VERB_H
#define TOOLS_CLI_BUCKETS_QUOTA_VERB_H

int admin_quota_run(int argc, char **argv); /* as those of tools/cli/admin.h */

#endif

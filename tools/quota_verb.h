/* quota_verb - `cairn quota` */
#ifndef TOOLS_QUOTA_VERB_H
#define TOOLS_QUOTA_VERB_H

int admin_quota_run(int argc, char **argv); /* as those of tools/admin.h */

#endif

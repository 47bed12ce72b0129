/* rate_verb - `cairn rate` */
#ifndef TOOLS_RATE_VERB_H
#define TOOLS_RATE_VERB_H

int admin_rate_run(int argc, char **argv); /* as those of tools/admin.h */

#endif

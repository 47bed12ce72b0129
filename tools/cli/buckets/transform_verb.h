/* transform_verb - `cairn transform`: functions that a GET passes through. As admin.h has the other verbs. */
#ifndef TOOLS_CLI_BUCKETS_TRANSFORM_VERB_H
#define TOOLS_CLI_BUCKETS_TRANSFORM_VERB_H

int admin_transform_run(int argc, char **argv);

#endif

#include "server/iam/iam_actions.h"

static const struct query_action *action_find(struct slice name)
{
    (void)name;
    return NULL;
}

const struct query_service iam_service = { "iam", "2010-05-08", "https://iam.amazonaws.com/doc/2010-05-08/", action_find };

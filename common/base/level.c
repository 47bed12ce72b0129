#include "common/base/level.h"

#define LEVEL_OURS 13u

unsigned level_ours(void)
{
    return LEVEL_OURS;
}

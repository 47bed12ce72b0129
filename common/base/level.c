#include "common/base/level.h"

#define LEVEL_OURS 11u

unsigned level_ours(void)
{
    return LEVEL_OURS;
}

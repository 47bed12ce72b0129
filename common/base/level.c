#include "common/base/level.h"

#define LEVEL_OURS 12u

unsigned level_ours(void)
{
    return LEVEL_OURS;
}

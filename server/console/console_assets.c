#include "server/console/console_assets.h"

/* Nothing in this file may read these: the compiler would assume their values. */
__attribute__((weak)) const struct console_asset console_assets[1] = { { .path = NULL } };
__attribute__((weak)) const size_t console_asset_count = 0;

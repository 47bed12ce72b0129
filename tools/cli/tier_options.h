/* tier_options - the settings of a remote class as `cairn class set` and `cairn apply` take them. */
#ifndef TOOLS_CLI_TIER_OPTIONS_H
#define TOOLS_CLI_TIER_OPTIONS_H

#include <jansson.h>

#define TIER_DELAY_FORM "a duration such as 12h or 30d, up to 3650d, or 0"
#define TIER_PRICE_FORM "a number such as 0.004, or none"

/* Each returns the value for the admin API, which the caller owns, or NULL if the text does not have that form. */
json_t *tier_options_delay(const char *text);
json_t *tier_options_price(const char *text);

#endif

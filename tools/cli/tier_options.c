#include "tools/cli/tier_options.h"

#include "common/base/duration.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define DELAY_S_MAX        (UINT64_C(3650) * 86400)
#define PRICE_DECIMALS_MAX 9 /* as it is stored */

json_t *tier_options_delay(const char *text)
{
    const uint64_t seconds = duration_seconds(text, DELAY_S_MAX);
    const bool is_zero = text[0] == '0' && strlen(text) <= 2 && strchr("smhd", text[1]) != NULL;
    return seconds > 0 || is_zero ? json_integer((json_int_t)seconds) : NULL;
}

json_t *tier_options_price(const char *text)
{
    if (strcmp(text, "none") == 0) {
        return json_null();
    }
    char *end;
    const double price = strtod(text, &end);
    const bool is_decimal = end != text && *end == '\0' && text[strspn(text, "0123456789.")] == '\0';
    return is_decimal && strlen(strchrnul(text, '.')) <= 1 + PRICE_DECIMALS_MAX ? json_real(price) : NULL;
}

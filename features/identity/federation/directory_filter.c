/* Search filters, which need no LDAP library. */
#include "features/identity/federation/directory.h"

#include <ctype.h>

void directory_filter_fill(const char *pattern, const char *user, const char *dn, struct enc *out)
{
    for (const char *at = pattern; *at != '\0'; at++) {
        if (at[0] != '%' || (at[1] != 's' && at[1] != 'd')) {
            enc_u8(out, (uint8_t)*at);
            continue;
        }
        for (const char *value = *++at == 's' ? user : dn; *value != '\0'; value++) {
            enc_format(out, isalnum((unsigned char)*value) ? "%c" : "\\%02x", (unsigned char)*value);
        }
    }
    enc_u8(out, 0);
}

#include "tools/cli/objects/composed_text.h"

#include "common/base/mem.h"

#include <unicode/unorm2.h>
#include <unicode/ustring.h>

#define UNITS_MAX          1024
#define COMPOSED_UNITS_MAX (3 * UNITS_MAX) /* NFC at most triples a text */
#define COMPOSED_BYTES_MAX (3 * COMPOSED_UNITS_MAX)

/* Each of ICU's functions does nothing after an error. */
char *composed_text(const char *text)
{
    UChar units[UNITS_MAX], composed[COMPOSED_UNITS_MAX];
    char bytes[COMPOSED_BYTES_MAX + 1];
    UErrorCode status = U_ZERO_ERROR;
    int32_t count = 0;
    const UNormalizer2 *nfc = unorm2_getNFCInstance(&status);
    (void)u_strFromUTF8(units, UNITS_MAX, &count, text, -1, &status);
    count = unorm2_normalize(nfc, units, count, composed, COMPOSED_UNITS_MAX, &status);
    (void)u_strToUTF8(bytes, sizeof(bytes), NULL, composed, count, &status);
    return mem_strdup(U_SUCCESS(status) ? bytes : text);
}

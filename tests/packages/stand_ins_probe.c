/*
 * Goal: the stand-ins of tools/dev/dist do what the libraries need of them.
 * Method: this program is linked as the self-contained one is, and prints what tests/packages/dist_test.py compares.
 */
#include <pthread.h>
#include <rocksdb/c.h>
#include <stdio.h>
#include <stdlib.h>
#include <unicode/uchar.h>
#include <unicode/unorm2.h>

/* RocksDB parses this number with std::stoull, and catches the C++ exception several frames further up. */
static void *exception_throw(void *unused)
{
    char *text = NULL;
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_get_options_from_string(options, "write_buffer_size=many", options, &text);
    (void)printf("caught: %s\n", text != NULL ? text : "nothing");
    rocksdb_free(text);
    rocksdb_options_destroy(options);
    return unused;
}

static void unicode_print(void)
{
    UErrorCode status = U_ZERO_ERROR;
    const UChar decomposed[] = { 'e', 0x301 };
    UChar composed[4] = { 0 };
    const UNormalizer2 *nfc = unorm2_getNFCInstance(&status);
    (void)unorm2_normalize(nfc, decomposed, 2, composed, 4, &status);
    (void)printf("composed %x, folded %x, letter %d\n", (unsigned)composed[0], (unsigned)u_foldCase(0x416, U_FOLD_CASE_DEFAULT),
                 u_charType(0x4e2d) == U_OTHER_LETTER);
}

int main(void)
{
    pthread_t thread;
    (void)exception_throw(NULL);
    if (pthread_create(&thread, NULL, exception_throw, NULL) != 0 || pthread_join(thread, NULL) != 0) {
        return 1;
    }
    unicode_print();
    (void)printf("random %08x%08x\n", arc4random(), arc4random());
    return 0;
}

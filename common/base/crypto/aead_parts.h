/* aead_parts - the check that decides whether aead.c uses intel-ipsec-mb, so that tests can run it on any amd64 processor. */
#ifndef COMMON_BASE_CRYPTO_AEAD_PARTS_H
#define COMMON_BASE_CRYPTO_AEAD_PARTS_H

#include <stdbool.h>

struct IMB_MGR;

/* Do these functions compute what OpenSSL does? No other thread may use an aead meanwhile. */
bool aead_ipsec_mb_agrees(struct IMB_MGR *candidate);

#endif

#include "common/base/crypto/aead.h"

#include "common/base/assert.h"
#include "common/base/crypto/aead_parts.h"
#include "common/base/mem.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <string.h>

#ifdef CAIRN_IPSEC_MB
#include <intel-ipsec-mb.h>
#endif
#ifdef __aarch64__
#include <sys/auxv.h>
#endif

struct aead {
#ifdef CAIRN_IPSEC_MB
    _Alignas(64) struct gcm_key_data key;
    struct gcm_context_data message;
#endif
    EVP_CIPHER_CTX *evp; /* NULL: it is intel-ipsec-mb's */
    enum aead_way way;
    bool is_256;
};

enum aead_library { BY_OPENSSL, BY_IPSEC_MB };

static struct aead *aead_new_by(enum aead_library library, enum aead_kind kind, enum aead_way way, const uint8_t *key);

/* ---- intel-ipsec-mb ---- */

#ifdef CAIRN_IPSEC_MB
static IMB_MGR *manager; /* a table of functions, only read once it is made; NULL: OpenSSL is used */
static pthread_once_t manager_once = PTHREAD_ONCE_INIT;

#define PROBE_BYTES_MAX 16385

/* In two parts, so that the state between calls is compared too. */
static void probe_run(struct aead *aead, const uint8_t *pattern, struct slice input, uint8_t *target)
{
    const size_t first = input.len / 3;
    aead_begin(aead, pattern, slice_of(pattern, input.len % 41));
    aead_update(aead, slice_of(input.data, first), target);
    aead_update(aead, slice_skip(input, first), target + first);
}

/* Does it seal as OpenSSL does, and open what OpenSSL has sealed? The lengths lie around the sizes at which its loops change. */
static bool manager_agrees(enum aead_kind kind)
{
    static const size_t lengths[] = { 0, 1, 15, 16, 17, 63, 129, 255, 257, 511, 767, 769, 1153, 2303, 4099, PROBE_BYTES_MAX };
    struct {
        uint8_t plain[PROBE_BYTES_MAX], expected[PROBE_BYTES_MAX + AEAD_TAG_BYTES], actual[PROBE_BYTES_MAX + AEAD_TAG_BYTES];
    } *probe = mem_alloc(sizeof(*probe));
    for (size_t i = 0; i < PROBE_BYTES_MAX; i++) {
        probe->plain[i] = (uint8_t)(i * 131 % 251);
    }
    struct aead *reference = aead_new_by(BY_OPENSSL, kind, AEAD_SEAL, probe->plain);
    struct aead *sealer = aead_new_by(BY_IPSEC_MB, kind, AEAD_SEAL, probe->plain);
    struct aead *opener = aead_new_by(BY_IPSEC_MB, kind, AEAD_OPEN, probe->plain);
    bool agrees = true;
    for (size_t i = 0; agrees && i < sizeof(lengths) / sizeof(lengths[0]); i++) {
        const size_t len = lengths[i];
        probe_run(reference, probe->plain + i, slice_of(probe->plain, len), probe->expected);
        aead_seal_end(reference, probe->expected + len);
        probe_run(sealer, probe->plain + i, slice_of(probe->plain, len), probe->actual);
        aead_seal_end(sealer, probe->actual + len);
        const bool seals = memcmp(probe->expected, probe->actual, len + AEAD_TAG_BYTES) == 0;
        probe_run(opener, probe->plain + i, slice_of(probe->expected, len), probe->actual);
        agrees = seals && aead_open_end(opener, probe->expected + len) && memcmp(probe->actual, probe->plain, len) == 0;
    }
    aead_free(reference);
    aead_free(sealer);
    aead_free(opener);
    mem_free(probe);
    return agrees;
}

/* The library also encrypts data at rest, with code that it picks by the processor: so each process compares it before the first use. */
bool aead_ipsec_mb_agrees(IMB_MGR *candidate)
{
    IMB_MGR *const before = manager;
    manager = candidate;
    const bool agrees = imb_get_errno(candidate) == 0 && manager_agrees(AEAD_AES_128_GCM) && manager_agrees(AEAD_AES_256_GCM);
    manager = before;
    return agrees;
}

/* The library asks only the processor. The compiler's check also asks whether the kernel has enabled the registers. */
static bool has_avx2(void)
{
    return __builtin_cpu_supports("avx2") && (imb_get_feature_flags() & IMB_CPUFLAGS_AVX2) == IMB_CPUFLAGS_AVX2;
}

static bool has_wide_vaes(void)
{
    return __builtin_cpu_supports("avx512f") && (imb_get_feature_flags() & IMB_CPUFLAGS_AVX512_T2) == IMB_CPUFLAGS_AVX512_T2;
}

static void manager_create(void)
{
    if (!has_avx2()) {
        return;
    }
    IMB_MGR *candidate = alloc_mb_mgr(0);
    ASSERT(candidate != NULL);
    if (has_wide_vaes()) {
        init_mb_mgr_auto(candidate, NULL);
    } else {
        init_mb_mgr_avx2(candidate); /* without VAES, its AVX-512 code is no faster */
    }
    if (aead_ipsec_mb_agrees(candidate)) {
        manager = candidate;
    } else {
        free_mb_mgr(candidate);
    }
}

static bool has_manager(void)
{
    (void)pthread_once(&manager_once, manager_create);
    return manager != NULL;
}

static void manager_key(struct aead *aead, const uint8_t *key)
{
    (aead->is_256 ? manager->gcm256_pre : manager->gcm128_pre)(key, &aead->key);
}

static void manager_begin(struct aead *aead, const uint8_t *nonce, struct slice associated)
{
    (aead->is_256 ? manager->gcm256_init : manager->gcm128_init)(&aead->key, &aead->message, nonce, associated.data, associated.len);
}

static void manager_update(struct aead *aead, struct slice bytes, uint8_t *target)
{
    aes_gcm_enc_dec_update_t seal = aead->is_256 ? manager->gcm256_enc_update : manager->gcm128_enc_update;
    aes_gcm_enc_dec_update_t open = aead->is_256 ? manager->gcm256_dec_update : manager->gcm128_dec_update;
    (aead->way == AEAD_SEAL ? seal : open)(&aead->key, &aead->message, target, bytes.data, bytes.len);
}

static void manager_end(struct aead *aead, uint8_t *ret_tag)
{
    aes_gcm_enc_dec_finalize_t seal = aead->is_256 ? manager->gcm256_enc_finalize : manager->gcm128_enc_finalize;
    aes_gcm_enc_dec_finalize_t open = aead->is_256 ? manager->gcm256_dec_finalize : manager->gcm128_dec_finalize;
    (aead->way == AEAD_SEAL ? seal : open)(&aead->key, &aead->message, ret_tag, AEAD_TAG_BYTES);
}
#else
#define has_manager()       false
#define has_wide_vaes()     false
#define manager_key(...)    UNREACHABLE()
#define manager_begin(...)  UNREACHABLE()
#define manager_update(...) UNREACHABLE()
#define manager_end(...)    UNREACHABLE()
#endif

/* ---- which ---- */

size_t aead_key_bytes(enum aead_kind kind)
{
    return kind == AEAD_AES_128_GCM ? 16 : 32;
}

enum aead_kind aead_fastest(void)
{
#if defined(__x86_64__)
    return __builtin_cpu_supports("aes") ? AEAD_AES_128_GCM : AEAD_CHACHA20_POLY1305;
#elif defined(__aarch64__)
    return (getauxval(AT_HWCAP) & HWCAP_AES) != 0 ? AEAD_AES_128_GCM : AEAD_CHACHA20_POLY1305;
#else
    return AEAD_AES_128_GCM;
#endif
}

const char *aead_fastest_name(void)
{
    if (has_manager() && has_wide_vaes()) {
        return "AES-128-GCM (VAES)";
    }
    return aead_fastest() == AEAD_AES_128_GCM ? "AES-128-GCM" : "ChaCha20-Poly1305";
}

/* ---- doors: OpenSSL fails for lack of memory only ---- */

static struct aead *aead_new_by(enum aead_library library, enum aead_kind kind, enum aead_way way, const uint8_t *key)
{
    struct aead *aead = mem_aligned(_Alignof(struct aead), sizeof(*aead));
    aead->way = way;
    aead->evp = NULL;
    aead->is_256 = kind == AEAD_AES_256_GCM;
    if (library == BY_IPSEC_MB) {
        manager_key(aead, key);
        return aead;
    }
    aead->evp = EVP_CIPHER_CTX_new();
    ASSERT(aead->evp != NULL);
    const EVP_CIPHER *cipher = kind == AEAD_AES_128_GCM ? EVP_aes_128_gcm() : aead->is_256 ? EVP_aes_256_gcm() : EVP_chacha20_poly1305();
    int done = EVP_CipherInit_ex(aead->evp, cipher, NULL, key, NULL, way == AEAD_SEAL);
    ASSERT(done == 1);
    return aead;
}

struct aead *aead_new(enum aead_kind kind, enum aead_way way, const uint8_t *key)
{
    return aead_new_by(kind != AEAD_CHACHA20_POLY1305 && has_manager() ? BY_IPSEC_MB : BY_OPENSSL, kind, way, key);
}

void aead_free(struct aead *aead)
{
    if (aead != NULL) {
        EVP_CIPHER_CTX_free(aead->evp);
        mem_wipe(aead, sizeof(*aead));
        mem_free(aead);
    }
}

/* target: NULL for associated bytes */
static void evp_update(struct aead *aead, struct slice bytes, uint8_t *target)
{
    int len = 0;
    ASSERT(bytes.len <= INT_MAX);
    int done = EVP_CipherUpdate(aead->evp, target, &len, bytes.data, (int)bytes.len);
    ASSERT(done == 1 && (size_t)len == bytes.len);
}

void aead_begin(struct aead *aead, const uint8_t nonce[AEAD_NONCE_BYTES], struct slice associated)
{
    if (aead->evp == NULL) {
        manager_begin(aead, nonce, associated);
        return;
    }
    int done = EVP_CipherInit_ex(aead->evp, NULL, NULL, NULL, nonce, -1);
    ASSERT(done == 1);
    if (associated.len > 0) {
        evp_update(aead, associated, NULL);
    }
}

void aead_update(struct aead *aead, struct slice bytes, uint8_t *target)
{
    if (bytes.len > 0 && aead->evp == NULL) {
        manager_update(aead, bytes, target);
    } else if (bytes.len > 0) {
        evp_update(aead, bytes, target);
    }
}

void aead_seal_end(struct aead *aead, uint8_t ret_tag[AEAD_TAG_BYTES])
{
    int len = 0;
    ASSERT(aead->way == AEAD_SEAL);
    if (aead->evp == NULL) {
        manager_end(aead, ret_tag);
        return;
    }
    bool done = EVP_CipherFinal_ex(aead->evp, ret_tag, &len) == 1 &&
                EVP_CIPHER_CTX_ctrl(aead->evp, EVP_CTRL_AEAD_GET_TAG, AEAD_TAG_BYTES, ret_tag) == 1;
    ASSERT(done);
}

bool aead_open_end(struct aead *aead, const uint8_t tag[AEAD_TAG_BYTES])
{
    uint8_t own[AEAD_TAG_BYTES];
    int len = 0;
    ASSERT(aead->way == AEAD_OPEN);
    if (aead->evp == NULL) {
        manager_end(aead, own);
        return CRYPTO_memcmp(own, tag, AEAD_TAG_BYTES) == 0;
    }
    memcpy(own, tag, AEAD_TAG_BYTES);
    return EVP_CIPHER_CTX_ctrl(aead->evp, EVP_CTRL_AEAD_SET_TAG, AEAD_TAG_BYTES, own) == 1 && EVP_CipherFinal_ex(aead->evp, own, &len) == 1;
}

void aead_seal_once(const uint8_t *key, const uint8_t nonce[AEAD_NONCE_BYTES], struct slice associated, struct slice text, uint8_t *target,
                    uint8_t ret_tag[AEAD_TAG_BYTES])
{
    struct aead *aead = aead_new(AEAD_AES_256_GCM, AEAD_SEAL, key);
    aead_begin(aead, nonce, associated);
    aead_update(aead, text, target);
    aead_seal_end(aead, ret_tag);
    aead_free(aead);
}

bool aead_open_once(const uint8_t *key, const uint8_t nonce[AEAD_NONCE_BYTES], struct slice associated, struct slice sealed,
                    const uint8_t tag[AEAD_TAG_BYTES], uint8_t *target)
{
    struct aead *aead = aead_new(AEAD_AES_256_GCM, AEAD_OPEN, key);
    aead_begin(aead, nonce, associated);
    aead_update(aead, sealed, target);
    const bool holds = aead_open_end(aead, tag);
    aead_free(aead);
    if (!holds && sealed.len > 0) {
        mem_wipe(target, sealed.len);
    }
    return holds;
}

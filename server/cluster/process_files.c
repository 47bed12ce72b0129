#include "server/cluster/process_files.h"

#include "common/base/crypto/sealed_box.h"
#include "common/base/hex.h"
#include "common/base/mem.h"
#include "common/io/certificate.h"
#include "common/io/tls_context.h"
#include "common/secrets/sealed_credentials.h"
#include "server/cluster/voter_folders.h"
#include "server/config/supervision.h"
#include "server/datadir/process_identity.h"
#include "server/server.h"

#include <string.h>

#define ENCRYPTED_PREFIX "cairn-encrypted-key-1:"
#define KEY_PURPOSE      "private keys of a voter"

static bool needs_encryption(const struct server *server, const char *name)
{
    return server->options.supervision != NULL && strstr(name, ".key") != NULL;
}

struct text_file_contents {
    const char *name, *text;
};

static enum errc secret_write(const struct server *server, const char *folder, const void *data, struct error *e)
{
    const struct text_file_contents *file = data;
    return secret_file_replace(server->env, folder, file->name, slice_str(file->text), e);
}

static enum errc certificate_write(const struct server *server, const char *folder, const void *data, struct error *e)
{
    const struct text_file_contents *file = data;
    return certificate_file_write(server->env, folder, file->name, file->text, e);
}

static enum errc identity_write(const struct server *server, const char *folder, const void *data, struct error *e)
{
    return process_identity_write(server->env, folder, data, e);
}

enum errc process_identity_save(const struct server *server, const struct process_identity *identity, struct error *e)
{
    return server->options.data != NULL ? voter_folders_write(server, identity_write, identity, e) : ERRC_OK;
}

static enum errc key_write(const struct server *server, const char *name, const char *pem, struct error *e)
{
    uint8_t key[SEALED_BOX_KEY_BYTES], nonce[SEALED_BOX_NONCE_BYTES];
    struct enc box = ENC_INIT;
    credentials_derive(&server->options.supervision->credentials, KEY_PURPOSE, key, sizeof(key));
    env_random(server->env, nonce, sizeof(nonce));
    sealed_box_close(key, nonce, slice_str(name), slice_str(pem), &box);
    mem_wipe(key, sizeof(key));
    char *hex = mem_alloc(2 * box.len + 1);
    hex_encode(box.data, box.len, hex);
    char *text = mem_format(ENCRYPTED_PREFIX "%s\n", hex);
    const enum errc rc = voter_folders_write(server, secret_write, &(struct text_file_contents){ name, text }, e);
    mem_free(text);
    mem_free(hex);
    enc_free(&box);
    return rc;
}

static enum errc key_decrypt(const struct server *server, const char *name, const char *hex, char **ret_pem, struct error *e)
{
    if (server->options.supervision == NULL) {
        return error_set(e, ERRC_DENIED, "it is encrypted, and only 'cairn server --cluster' can run this voter");
    }
    uint8_t key[SEALED_BOX_KEY_BYTES], box[CERTIFICATE_PEM_BYTES_MAX / 2];
    struct enc pem = ENC_INIT;
    const size_t len = strcspn(hex, "\n");
    credentials_derive(&server->options.supervision->credentials, KEY_PURPOSE, key, sizeof(key));
    const bool opens =
        len % 2 == 0 && hex_decode(hex, len, box) && sealed_box_open(key, slice_str(name), slice_of(box, len / 2), &pem) == ERRC_OK;
    *ret_pem = opens ? mem_strndup((const char *)pem.data, pem.len) : NULL;
    mem_wipe(key, sizeof(key));
    mem_wipe(pem.data, pem.len);
    enc_free(&pem);
    return opens ? ERRC_OK : error_set(e, ERRC_CORRUPT, "it is damaged, or was encrypted with another cluster secret");
}

enum errc process_file_read(const struct server *server, const char *name, char **ret_text, struct error *e)
{
    if (server->options.data == NULL) {
        return error_set(e, ERRC_NOT_FOUND, "this process keeps no files");
    }
    char *text = NULL;
    struct voter_dir folders[VOTER_DIRS_MAX];
    (void)voter_folders_list(server, folders);
    enum errc rc = certificate_file_read(server->env, folders[0].path, name, &text, NULL);
    if (rc != ERRC_OK) {
        return error_set(e, rc, "%s", errc_text(rc));
    }
    if (strncmp(text, ENCRYPTED_PREFIX, strlen(ENCRYPTED_PREFIX)) == 0) {
        rc = key_decrypt(server, name, text + strlen(ENCRYPTED_PREFIX), ret_text, e);
    } else {
        rc = needs_encryption(server, name) ? key_write(server, name, text, e) : ERRC_OK; /* after `cairn metadata rebuild` */
        *ret_text = rc == ERRC_OK ? mem_strdup(text) : NULL;
    }
    certificate_key_free(text);
    return rc;
}

static char *intact_text_read(const struct server *server, const char *folder, const char *name)
{
    char *text = NULL, *pem = NULL;
    if (certificate_file_read(server->env, folder, name, &text, NULL) != ERRC_OK ||
        strncmp(text, ENCRYPTED_PREFIX, strlen(ENCRYPTED_PREFIX)) != 0) {
        return text;
    }
    const enum errc rc = key_decrypt(server, name, text + strlen(ENCRYPTED_PREFIX), &pem, NULL);
    certificate_key_free(text);
    return rc == ERRC_OK ? pem : NULL;
}

bool process_files_are_intact(const struct server *server, const char *folder)
{
    enum { CA, CERTIFICATE, KEY, CA_KEY, COUNT };
    static const char *const names[COUNT] = { "ca.pem", "node.pem", "node.key", "ca.key" };
    char *texts[COUNT];
    struct tls_context *tls = NULL;
    bool is_intact = true;
    for (unsigned i = 0; i < COUNT; i++) {
        texts[i] = intact_text_read(server, folder, names[i]);
        is_intact = is_intact && texts[i] != NULL;
    }
    is_intact = is_intact && tls_context_create(&(struct tls_material){ texts[CA], texts[CERTIFICATE], texts[KEY] }, &tls, NULL) == ERRC_OK;
    tls_context_destroy(tls);
    for (unsigned i = 0; i < COUNT; i++) {
        certificate_key_free(texts[i]);
    }
    return is_intact;
}

bool process_files_are_supervised(const struct server *server)
{
    char *text = NULL;
    const bool is_read = certificate_file_read(server->env, server->options.data, "node.key", &text, NULL) == ERRC_OK;
    const bool is_encrypted = is_read && strncmp(text, ENCRYPTED_PREFIX, strlen(ENCRYPTED_PREFIX)) == 0;
    certificate_key_free(text);
    return is_encrypted;
}

enum errc process_file_write(const struct server *server, const char *name, const char *text, struct error *e)
{
    if (server->options.data == NULL) {
        return ERRC_OK;
    }
    return needs_encryption(server, name) ? key_write(server, name, text, e)
                                          : voter_folders_write(server, certificate_write, &(struct text_file_contents){ name, text }, e);
}

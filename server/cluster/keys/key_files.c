#include "server/cluster/keys/key_files.h"

#include "common/base/hex.h"
#include "common/base/mem.h"
#include "features/kms/external/transit_client.h"
#include "features/remote/http/url_parts.h"
#include "server/datadir/recovery_file.h"

#include <stdio.h>
#include <string.h>

#define SERVICE_TIMEOUT_NS UINT64_C(15000000000)
#define SERVICE_VALUE_BYTES 512

/* ---- a key file that names a service ---- */

enum service_field { URL, KEY, CA_FILE, MOUNT, NAME_SPACE, TOKEN_FILE, ROLE_ID, SECRET_ID_FILE, APPROLE_MOUNT, PROXY, FIELD_COUNT };

struct service {
    struct transit_client *client; /* NULL: the file names none */
    char values[FIELD_COUNT][SERVICE_VALUE_BYTES];
};

static const char *value_of(const struct service *service, enum service_field field)
{
    return service->values[field][0] != '\0' ? service->values[field] : NULL;
}

static enum errc service_connect(struct service *service, const char *path, struct error *e)
{
    const struct transit_config config = {
        .place = { .url = value_of(service, URL), .ca_file = value_of(service, CA_FILE), .proxy = value_of(service, PROXY) },
        .mount = value_of(service, MOUNT),
        .name_space = value_of(service, NAME_SPACE),
        .token_file = value_of(service, TOKEN_FILE),
        .role_id = value_of(service, ROLE_ID),
        .secret_id_file = value_of(service, SECRET_ID_FILE),
        .approle_mount = value_of(service, APPROLE_MOUNT),
    };
    if (!transit_name_valid(service->values[KEY], false) || (config.token_file == NULL) == (config.role_id == NULL) ||
        (config.mount != NULL && !transit_name_valid(config.mount, true)) ||
        (config.approle_mount != NULL && !transit_name_valid(config.approle_mount, true))) {
        return error_set(e, ERRC_INVALID, "'%s' names a key service: it needs a line key=NAME, and token-file=FILE or role-id=ID", path);
    }
    if (config.place.proxy != NULL && !url_is_proxy(config.place.proxy)) {
        return error_set(e, ERRC_INVALID, "the proxy in '%s' must look like " PROXY_URL_FORM, path);
    }
    service->client = transit_client_create(&config);
    return ERRC_OK;
}

/* What is wrong with a file that names none is for master_key_file_read() to say. */
static enum errc service_open(struct env *env, const char *path, struct service *ret, struct error *e)
{
    static const char *const names[FIELD_COUNT] = { "transit",    "key",     "ca-file",        "mount",         "namespace",
                                                    "token-file", "role-id", "secret-id-file", "approle-mount", "proxy" };
    char text[TEXT_FILE_BYTES_MAX + 1] = "";
    struct env_file *file = NULL;
    size_t len = 0;
    *ret = (struct service){ .client = NULL };
    if (env->vt->open(env, path, ENV_OPEN_READ, &file, NULL) == ERRC_OK) {
        (void)env->vt->pread(env, file, text, TEXT_FILE_BYTES_MAX, 0, &len, NULL);
        env->vt->close(env, file);
    }
    for (unsigned i = 0; i < FIELD_COUNT; i++) {
        (void)text_file_copy(text, names[i], 0, ret->values[i], SERVICE_VALUE_BYTES);
    }
    mem_wipe(text, sizeof(text));
    return value_of(ret, URL) != NULL ? service_connect(ret, path, e) : ERRC_OK;
}

static enum errc service_unwrap(struct env *env, struct service *service, const char *wrapped, struct master_key *ret, struct error *e)
{
    struct enc plain = ENC_INIT;
    enum errc rc =
        transit_decrypt(service->client, service->values[KEY], slice_str(wrapped), env_now_ns(env) + SERVICE_TIMEOUT_NS, &plain, e);
    if (rc == ERRC_OK && plain.len != MASTER_KEY_BYTES) {
        rc = error_set(e, ERRC_CORRUPT, "it did not return a valid key");
    }
    if (rc == ERRC_OK) {
        master_key_init(ret, MASTER_KEY_SERVICE, plain.data);
        (void)snprintf(ret->place, sizeof(ret->place), "%s", wrapped);
    }
    mem_wipe(plain.data, plain.len);
    enc_free(&plain);
    return rc;
}

/* It is unwrapped at once: a token that may encrypt and not decrypt would lock the owner out. */
static enum errc service_fresh(struct env *env, struct service *service, struct master_key *ret, struct error *e)
{
    uint8_t bytes[MASTER_KEY_BYTES];
    char wrapped[MASTER_KEY_PLACE_BYTES] = "";
    struct enc cipher = ENC_INIT;
    env_random(env, bytes, sizeof(bytes));
    enum errc rc = transit_encrypt(service->client, service->values[KEY], slice_of(bytes, sizeof(bytes)),
                                   env_now_ns(env) + SERVICE_TIMEOUT_NS, &cipher, e);
    for (size_t i = 0; i < cipher.len && i + 1 < sizeof(wrapped) && cipher.data[i] > ' ' && cipher.data[i] <= '~'; i++) {
        wrapped[i] = (char)cipher.data[i]; /* what a line can hold; were it more, it would not open below */
    }
    rc = rc == ERRC_OK ? service_unwrap(env, service, wrapped, ret, e) : rc;
    mem_wipe(bytes, sizeof(bytes));
    enc_free(&cipher);
    return rc;
}

enum errc key_file_fresh(struct env *env, const char *path, struct master_key *ret, struct error *e)
{
    struct service service;
    enum errc rc = service_open(env, path, &service, e);
    if (rc != ERRC_OK || service.client == NULL) {
        return rc == ERRC_OK ? master_key_file_read(path, ret, e) : rc;
    }
    rc = service_fresh(env, &service, ret, e);
    transit_client_destroy(service.client);
    return rc == ERRC_OK ? rc : error_wrap(e, "the key service of '%s'", path);
}

/* The first seal of a service that this one opens. *ret_found false: it is another one's, or there is none. */
static enum errc service_find(const struct key_holders *holders, struct service *service, struct master_key *ret, bool *ret_found,
                              struct error *e)
{
    enum errc rc = ERRC_NOT_FOUND;
    for (unsigned i = 0; i < holders->count * SEALS_MAX && rc != ERRC_OK && rc != ERRC_UNAVAILABLE; i++) {
        const struct seal *seal = &holders->of[i / SEALS_MAX].file.seals[i % SEALS_MAX];
        if (seal->kind == MASTER_KEY_SERVICE) {
            error_clear(e);
            rc = service_unwrap(holders->env, service, seal->place, ret, e);
        }
    }
    *ret_found = rc == ERRC_OK;
    return rc == ERRC_UNAVAILABLE ? rc : ERRC_OK;
}

/* ---- opening ---- */

/* Gives the holders the key of a file, if it has one for them. *e may tell why not, also without an error. */
static enum errc key_give(struct key_holders *holders, const char *path, struct error *e)
{
    struct service service;
    struct master_key *key = &holders->given[holders->given_count];
    bool found = true;
    enum errc rc = service_open(holders->env, path, &service, e);
    if (rc == ERRC_OK && service.client == NULL) {
        rc = master_key_file_read(path, key, e);
    } else if (rc == ERRC_OK) {
        rc = service_find(holders, &service, key, &found, e);
        transit_client_destroy(service.client);
        if (e->code != ERRC_OK) {
            (void)error_wrap(e, "the key service of '%s'", path);
        }
    }
    holders->given_count += rc == ERRC_OK && found ? 1 : 0;
    return rc;
}

static enum errc recovery_read(const struct key_holders *holders, const char *path, struct credentials *ret, struct error *e)
{
    enum errc rc = recovery_file_read(path, ret, e);
    if (rc == ERRC_OK && !cluster_id_equal(ret->cluster, holders->cluster)) {
        return error_set(e, ERRC_INVALID, "'%s' is the recovery file of another data set", path);
    }
    return rc;
}

/* A file that cannot be read, or a service that fails, may work later. */
static enum errc refusal_code(const struct error *why)
{
    return why->code == ERRC_OK || why->code == ERRC_INVALID ? ERRC_INVALID : ERRC_IO;
}

/* `why`: what is wrong with the key file that was given; its code is OK where nothing is known to be. stops: that alone is the reason. */
static enum errc refusal(const struct key_files *files, const struct key_holders *holders, const struct error *why, bool stops,
                         struct error *e)
{
    unsigned count;
    char id[MASTER_KEY_ID_TEXT_BYTES];
    char fault[ERROR_TEXT_BYTES] = "no --master-key-file is given";
    const char *given = files->master_key != NULL ? files->master_key : files->old_master_key;
    const struct seal *seal = key_holders_seal(holders, MASTER_KEY_FILE, &count);
    if (why->code != ERRC_OK) {
        (void)snprintf(fault, sizeof(fault), "%s", why->text);
    } else if (given != NULL) {
        (void)snprintf(fault, sizeof(fault), "'%s' is not the master key", given);
    }
    if (seal != NULL) {
        hex_encode(seal->key_id, MASTER_KEY_ID_BYTES, id);
        return error_set(e, refusal_code(why), "%s; use key %s, last seen in '%s', or a --recovery-file", fault, id, seal->place);
    }
    if (key_holders_seal(holders, MASTER_KEY_SERVICE, &count) != NULL) {
        return error_set(e, refusal_code(why), "%s; use the service that wrapped the master key, or a --recovery-file", fault);
    }
    if (stops) {
        return error_set(e, refusal_code(why), "%s", fault);
    }
    seal = key_holders_seal(holders, MASTER_KEY_SHARES, &count);
    if (seal != NULL) {
        return error_set(e, ERRC_UNAVAILABLE, "only %u of %u needed key shares", count, seal->threshold);
    }
    if (key_holders_seal(holders, MASTER_KEY_CLUSTER, &count) != NULL) {
        return error_set(e, ERRC_UNAVAILABLE, "none of the voters' key shares");
    }
    return error_set(e, ERRC_CORRUPT, "no directory has readable credentials");
}

/* What a cluster's process has sealed under the cluster secret may be newer: root keys of its own. */
static void own_open(struct key_holders *holders, struct credentials *credentials)
{
    struct credentials own;
    master_key_of_cluster(credentials, &holders->given[holders->given_count++]);
    if (key_holders_open(holders, &own)) {
        *credentials = own;
    }
    mem_wipe(&own, sizeof(own));
}

enum errc key_files_open(const struct key_files *files, struct key_holders *holders, struct credentials *ret, struct master_key *ret_key,
                         struct error *e)
{
    struct error why = ERROR_INIT;
    struct error why_old = ERROR_INIT;
    if (files->master_key != NULL && key_give(holders, files->master_key, &why) != ERRC_OK) {
        return files->recovery != NULL
                   ? error_set(e, refusal_code(&why), "%s; with --recovery-file, omit --master-key-file or specify a new key", why.text)
                   : refusal(files, holders, &why, true, e);
    }
    bool has_key = holders->given_count > 0;
    *ret_key = holders->given[0];
    if (files->old_master_key != NULL) {
        (void)key_give(holders, files->old_master_key, &why_old);
    }
    if (!key_holders_open(holders, ret)) {
        enum errc rc = files->recovery != NULL ? recovery_read(holders, files->recovery, ret, e)
                                               : refusal(files, holders, why_old.code != ERRC_OK ? &why_old : &why, false, e);
        if (rc != ERRC_OK) {
            return rc;
        }
    }
    own_open(holders, ret);
    bool lacks_key = files->master_key != NULL && !has_key;
    return lacks_key && key_file_fresh(holders->env, files->master_key, ret_key, e) != ERRC_OK ? refusal_code(e) : ERRC_OK;
}

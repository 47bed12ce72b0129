/*
 * Goal: the options and variables of MinIO mean here what they mean there, Cairn's own win, and what cannot be is refused with its name.
 * Method: the command line is parsed with variables set; nothing is listened on, no name is looked up.
 */
#include "server/config/environment.h"
#include "server/config/machine_list.h"
#include "server/config/option_rows.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define WORDS_MAX 16

extern char **environ;
static char folder[64];
static struct server_options options;
static struct error error;

/* "A=b" sets a variable, what comes after "--" is the command line. */
static enum errc start(const char *first, ...)
{
    static char words[WORDS_MAX][128]; /* the options borrow them */
    char *argv[WORDS_MAX + 1] = { words[0] };
    int argc = 1;
    bool variables = true;
    va_list list;
    assert_int_equal(clearenv(), 0);
    assert_int_equal(setenv("HOME", folder, 1), 0);
    va_start(list, first);
    for (const char *word = first; word != NULL; word = va_arg(list, const char *)) {
        if (variables && strcmp(word, "--") == 0) {
            variables = false;
        } else if (variables) {
            assert_int_equal(putenv((char *)(uintptr_t)word), 0);
        } else {
            (void)snprintf(words[argc], sizeof(words[argc]), "%s", word);
            argv[argc] = words[argc];
            argc++;
        }
    }
    va_end(list);
    error = (struct error)ERROR_INIT;
    return server_options_parse(SERVER_ALL, argc, argv, &options, &error);
}

static void refused(const char *word)
{
    if (strstr(error.text, word) == NULL) {
        fail_msg("'%s' has no '%s'", error.text, word);
    }
    server_options_close(&options);
}

static void upload_expiry_is_a_duration_of_go(void **state)
{
    static const struct {
        const char *variable;
        uint64_t ms;
    } rows[] = {
        { "MINIO_API_STALE_UPLOADS_EXPIRY=1h30m", 5400000 }, { "MINIO_API_STALE_UPLOADS_EXPIRY=1.5s20ms", 1520 },
        { "MINIO_API_STALE_UPLOADS_EXPIRY=24", 0 },          { "MINIO_API_STALE_UPLOADS_EXPIRY=1month", 0 },
        { "MINIO_API_STALE_UPLOADS_EXPIRY=-1h", 0 },         { "MINIO_API_STALE_UPLOADS_EXPIRY=1e99h", 0 },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(start(rows[i].variable, "--", "/a", NULL), ERRC_OK);
        assert_int_equal(options.minio.upload_expiry_ms, rows[i].ms);
        server_options_close(&options);
    }
}

static void variables_mean_our_options(void **state)
{
    (void)state;
    assert_int_equal(start("MINIO_DOMAIN=a.org,b.org", "MINIO_REGION=eu-1", "MINIO_SERVER_URL=https://s3.a.org:9000/", "MINIO_BROWSER=off",
                           "MINIO_PROMETHEUS_AUTH_TYPE=public", "MINIO_STORAGE_CLASS_STANDARD=EC:2", "MINIO_ADDRESS=127.0.0.1:9010",
                           "MINIO_VOLUMES= /a{1...4}  /b ", "--", NULL),
                     ERRC_OK);
    assert_int_equal(options.domain_count, 2);
    assert_string_equal(options.domains[1], "b.org");
    assert_string_equal(options.region, "eu-1");
    assert_false(options.any_region);
    assert_string_equal(options.s3_url, "https://s3.a.org:9000/");
    assert_true(options.minio.metrics_are_public);
    assert_int_equal(options.dir_count, 5);
    assert_string_equal(options.dirs[3], "/a4");
    assert_string_equal(options.dirs[4], "/b");
    assert_true(options.has_erasure && options.erasure_k == 3 && options.erasure_m == 2);
    assert_int_equal(options.s3_listen.port, 9010);
    assert_string_equal(options.admin_listen.host, "127.0.0.1");
    assert_int_equal(options.admin_listen.port, 9011);
    server_options_close(&options);
}

static void our_options_win(void **state)
{
    (void)state;
    assert_int_equal(start("MINIO_DOMAIN=a.org", "MINIO_REGION=eu-1", "MINIO_ADDRESS=:1", "MINIO_VOLUMES=/x",
                           "MINIO_STORAGE_CLASS_STANDARD=EC:1", "--", "--domain", "c.org", "--region", "eu-2", "--s3-listen", "127.0.0.1:2",
                           "--admin-listen", "127.0.0.1:5", "--address", ":4", "--erasure=1+1", "/y", "/z", NULL),
                     ERRC_OK);
    assert_int_equal(options.domain_count, 1);
    assert_string_equal(options.domains[0], "c.org");
    assert_string_equal(options.region, "eu-2");
    assert_int_equal(options.s3_listen.port, 2);
    assert_int_equal(options.admin_listen.port, 5);
    assert_int_equal(options.dir_count, 2);
    assert_string_equal(options.dirs[0], "/y");
    assert_int_equal(options.erasure_k, 1);
    server_options_close(&options);
}

static void keys_of_minio_bring_its_defaults(void **state)
{
    (void)state;
    assert_int_equal(start("MINIO_ROOT_USER=admin", "MINIO_ROOT_PASSWORD=password", "--", "/a", NULL), ERRC_OK);
    assert_string_equal(options.s3_listen.host, "0.0.0.0");
    assert_int_equal(options.s3_listen.port, 9000);
    assert_string_equal(options.admin_listen.host, "127.0.0.1");
    assert_true(options.any_region);
    server_options_close(&options);
    assert_int_equal(start("MINIO_ROOT_USER=admin", "CAIRN_ROOT_ACCESS_KEY=b", "CAIRN_ROOT_SECRET_KEY=c", "--", "/a", NULL), ERRC_OK);
    assert_string_equal(options.s3_listen.host, "127.0.0.1");
    assert_false(options.any_region);
    server_options_close(&options);
    assert_int_equal(start("MINIO_ROOT_USER_FILE=/u", "--", "--any-region=no", "--s3-listen=[::1]:9", "/a", NULL), ERRC_OK);
    assert_string_equal(options.s3_listen.host, "::1");
    assert_false(options.any_region);
    server_options_close(&options);
}

/* As containers of MinIO are started. */
static void so_does_an_option_of_its_console(void **state)
{
    (void)state;
    assert_int_equal(start("--", "/data", "--console-address", ":9001", NULL), ERRC_OK);
    assert_string_equal(options.s3_listen.host, "0.0.0.0");
    assert_int_equal(options.admin_listen.port, 9001);
    server_options_close(&options);
    assert_int_equal(start("--", "/data", NULL), ERRC_OK);
    assert_string_equal(options.s3_listen.host, "127.0.0.1");
    server_options_close(&options);
}

static void file_write(const char *name, const char *text)
{
    char path[128];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    FILE *out = fopen(path, "we");
    assert_non_null(out);
    assert_true(fputs(text, out) >= 0);
    assert_int_equal(fclose(out), 0);
}

static void certificates_are_found(void **state)
{
    (void)state;
    assert_int_equal(start("--", "--certs-dir", folder, "/a", NULL), ERRC_OK);
    assert_null(options.tls_cert); /* http, as there */
    server_options_close(&options);
    file_write("public.crt", "");
    file_write("private.key", "");
    assert_int_equal(start("--", "-S", folder, "/a", NULL), ERRC_OK);
    assert_non_null(strstr(options.tls_cert, "/public.crt"));
    assert_non_null(strstr(options.tls_key, "/private.key"));
    server_options_close(&options);
    assert_int_equal(start("--", "-S", folder, "--tls-cert=c", "--tls-key=k", "/a", NULL), ERRC_OK);
    assert_string_equal(options.tls_cert, "c");
    server_options_close(&options);
}

static void auto_encryption_is_encryption(void **state)
{
    (void)state;
    assert_int_equal(start("MINIO_KMS_AUTO_ENCRYPTION=ON", "MINIO_KMS_SECRET_KEY_FILE=kms_master_key", "--", "/a", NULL), ERRC_OK);
    assert_string_equal(options.encryption, "on");
    server_options_close(&options);
    assert_int_equal(start("MINIO_KMS_AUTO_ENCRYPTION=off", "--", "--encryption=on", "/a", NULL), ERRC_OK);
    assert_string_equal(options.encryption, "on");
    server_options_close(&options);
}

static void what_cannot_be_is_refused(void **state)
{
    static const char *const wrong[][2] = {
        { "MINIO_REGION=Nowhere!", "MINIO_REGION" },
        { "MINIO_DOMAIN=a.org,-", "MINIO_DOMAIN" },
        { "MINIO_SERVER_URL=s3.a.org", "MINIO_SERVER_URL" },
        { "MINIO_SERVER_URL=http://a.org/b", "MINIO_SERVER_URL" },
        { "MINIO_BROWSER=perhaps", "MINIO_BROWSER" },
        { "MINIO_STORAGE_CLASS_STANDARD=EC:2", "MINIO_STORAGE_CLASS_STANDARD" },
        { "MINIO_STORAGE_CLASS_STANDARD=2", "EC:M" },
        { "MINIO_PROMETHEUS_AUTH_TYPE=none", "MINIO_PROMETHEUS_AUTH_TYPE" },
        { "MINIO_KMS_AUTO_ENCRYPTION=perhaps", "on|off" },
        { "MINIO_KMS_KES_ENDPOINT=https://kes.example.org", "cairn kms" },
        { "MINIO_KMS_SERVER=https://kms.example.org", "cairn kms" },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_int_equal(start(wrong[i][0], "--", "/a", "/b", NULL), ERRC_INVALID);
        refused(wrong[i][1]);
    }
    assert_int_equal(start("--", "--sftp", "x", "/a", NULL), ERRC_INVALID);
    refused("SFTP");
    assert_int_equal(start("--", "/a{1..4}", NULL), ERRC_INVALID);
    refused("three dots");
}

static void there_are_at_most_64_directories(void **state)
{
    (void)state;
    assert_int_equal(start("--", "/d{1...64}", NULL), ERRC_OK);
    server_options_close(&options);
    assert_int_equal(start("--", "/d{1...64}", "/extra", NULL), ERRC_INVALID);
    refused("'/extra'");
    assert_int_equal(start("--", "/d{1...64}", "/extra{1...2}", NULL), ERRC_INVALID);
    refused("at most 64");
    assert_int_equal(start("MINIO_VOLUMES=/d{1...64} /extra", "--", NULL), ERRC_INVALID);
    refused("at most 64");
}

static void urls_name_machines(void **state)
{
    (void)state;
    assert_int_equal(start("--", "http://node{1...4}:9100/disk{1...2}", NULL), ERRC_OK);
    const struct listed_machine *last = &options.machines->machines[3];
    assert_int_equal(options.machines->count, 4);
    assert_string_equal(last->name, "node4");
    assert_int_equal(last->s3.port, 9100);
    assert_int_equal(last->dir_count, 2);
    assert_string_equal(last->dirs[1], "/disk2");
    assert_true(options.metrics_auth);
    server_options_close(&options);
}

static void no_machine_and_no_disk_is_left_out(void **state)
{
    (void)state;
    static const char *const wrong[][3] = { { "http://a{1...64}/disk", "http://b/disk", "more than 64 machines" },
                                            { "http://a/b{1...64}", "http://a/disk", "more than 64 directories" },
                                            { "http://a/disk", "/disk", "all must be" },
                                            { "http://a/disk", "--cluster=a,b", "either" } };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_int_equal(start("--", wrong[i][0], wrong[i][1], NULL), ERRC_INVALID);
        refused(wrong[i][2]);
    }
    assert_int_equal(start("--", "https://a/disk", "https://b/disk", NULL), ERRC_UNAVAILABLE);
    refused("certificate");
}

static void a_file_of_variables_counts_more(void **state)
{
    (void)state;
    char variable[160];
    struct environment_keys keys;
    error = (struct error)ERROR_INIT;
    file_write("minio.env", "# comment\n\nexport MINIO_ROOT_USER=\"from file\"\n MINIO_ROOT_PASSWORD = 'a=b' \nPATH=/nowhere\n");
    assert_int_equal(clearenv(), 0);
    (void)snprintf(variable, sizeof(variable), "%s/minio.env", folder);
    assert_int_equal(setenv("MINIO_CONFIG_ENV_FILE", variable, 1) | setenv("MINIO_ROOT_USER", "given", 1), 0);
    assert_int_equal(environment_load(&error), ERRC_OK);
    assert_null(getenv("PATH"));
    assert_int_equal(environment_keys_read(&keys, &error), ERRC_OK);
    assert_string_equal(keys.access_key, "from file");
    assert_string_equal(keys.secret_key, "a=b");
    environment_keys_free(&keys);
    file_write("minio.env", "MINIO_REGION\n");
    assert_int_equal(environment_load(&error), ERRC_INVALID);
    assert_non_null(strstr(error.text, "minio.env:1:"));
}

static void secrets_may_lie_in_files(void **state)
{
    (void)state;
    char variable[160];
    struct environment_keys keys;
    error = (struct error)ERROR_INIT;
    file_write("user", "admin\n");
    assert_int_equal(clearenv(), 0);
    (void)snprintf(variable, sizeof(variable), "%s/user", folder);
    assert_int_equal(setenv("MINIO_ROOT_USER_FILE", variable, 1) | setenv("MINIO_ROOT_PASSWORD", "password", 1), 0);
    assert_int_equal(environment_keys_read(&keys, &error), ERRC_OK);
    assert_string_equal(keys.access_key, "admin");
    environment_keys_free(&keys);
    assert_int_equal(setenv("MINIO_ROOT_USER_FILE", "/no/such/file", 1), 0);
    assert_int_equal(environment_keys_read(&keys, &error), ERRC_UNAVAILABLE);
    assert_non_null(strstr(error.text, "MINIO_ROOT_USER_FILE"));
}

static void half_a_pair_is_refused_where_it_counts(void **state)
{
    (void)state;
    struct environment_keys keys;
    error = (struct error)ERROR_INIT;
    assert_int_equal(clearenv(), 0);
    assert_int_equal(setenv("MINIO_ACCESS_KEY", "a client's", 1), 0);
    assert_int_equal(environment_keys_read(&keys, &error), ERRC_OK);
    assert_null(keys.access_key);
    assert_int_equal(setenv("MINIO_ROOT_USER", "admin", 1), 0);
    assert_int_equal(environment_keys_read(&keys, &error), ERRC_INVALID);
    assert_non_null(strstr(error.text, "MINIO_ROOT_PASSWORD"));
}

static int setup(void **state)
{
    (void)state;
    (void)snprintf(folder, sizeof(folder), "/tmp/cairn-minio-options-XXXXXX");
    return mkdtemp(folder) != NULL ? 0 : 1;
}

static int teardown(void **state)
{
    static const char *const names[] = { "public.crt", "private.key", "minio.env", "user" };
    char path[128];
    (void)state;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", folder, names[i]);
        (void)unlink(path); /* not every run makes all */
    }
    return rmdir(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(variables_mean_our_options),
        cmocka_unit_test(upload_expiry_is_a_duration_of_go),
        cmocka_unit_test(our_options_win),
        cmocka_unit_test(keys_of_minio_bring_its_defaults),
        cmocka_unit_test(so_does_an_option_of_its_console),
        cmocka_unit_test(certificates_are_found),
        cmocka_unit_test(auto_encryption_is_encryption),
        cmocka_unit_test(what_cannot_be_is_refused),
        cmocka_unit_test(there_are_at_most_64_directories),
        cmocka_unit_test(urls_name_machines),
        cmocka_unit_test(no_machine_and_no_disk_is_left_out),
        cmocka_unit_test(a_file_of_variables_counts_more),
        cmocka_unit_test(secrets_may_lie_in_files),
        cmocka_unit_test(half_a_pair_is_refused_where_it_counts),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}

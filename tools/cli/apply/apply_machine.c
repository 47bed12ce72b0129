#include "tools/cli/apply/apply_machine.h"

#include "common/base/base64.h"
#include "common/base/mem.h"
#include "tools/cli/apply/apply_ssh.h"

#include <string.h>

#define PACKAGE_BYTES_MAX (64u << 20)

#define SCRIPT_HEAD                                                                                                                   \
    "ini=/etc/cairn/cairn.ini\n"                                                                                                      \
    "id_of() { sed -n \"s/^$2=//p\" \"/var/lib/cairn/$1/identity\" 2>/dev/null || true; }\n"

/* `ini_set ROLE KEYS VALUE LINES`: LINES take the place of that section's KEYS; with a VALUE only of those that have it. */
#define SCRIPT_CHANGE                                                                                                                      \
    SCRIPT_HEAD                                                                                                                            \
    "exec 9>/run/cairn-apply.lock\n"                                                                                                       \
    "flock -n 9 || { echo \"another 'cairn apply' is running on this machine: run this again when it has ended\" >&2; exit 1; }\n"         \
    "ini_set() {\n"                                                                                                                        \
    "  cp -p $ini $ini.new\n"                                                                                                              \
    "  S=\"[$1]\" K=\" $2 \" V=$3 L=$4 awk '\n"                                                                                            \
    "    { key = tolower($0); sub(/[=#;].*/, \"\", key); gsub(/[ \\t\\r]/, \"\", key)\n"                                                   \
    "      value = $0; sub(/[ \\t]+[#;].*/, \"\", value)\n"                                                                                \
    "      sub(/^[^=]*=[ \\t\"\\047]*/, \"\", value); sub(/[ \\t\\r\"\\047\\/]*$/, \"\", value) }\n"                                       \
    "    key ~ /^\\[/ { inside = key == ENVIRON[\"S\"]; print; if (inside && !seen++) printf \"%s\", ENVIRON[\"L\"]; next }\n"             \
    "    inside && key != \"\" && index(ENVIRON[\"K\"], \" \" key \" \") &&\n"                                                             \
    "      (ENVIRON[\"V\"] == \"\" || value == ENVIRON[\"V\"]) { next }\n"                                                                 \
    "    { print }\n"                                                                                                                      \
    "    END { if (!seen) printf \"%s\\n%s\", ENVIRON[\"S\"], ENVIRON[\"L\"] }' $ini >$ini.new\n"                                          \
    "  sync $ini.new\n"                                                                                                                    \
    "  mv $ini.new $ini\n"                                                                                                                 \
    "  systemctl daemon-reload 9>&-\n"                                                                                                     \
    "}\n"

static const char look_script[] =
    SCRIPT_HEAD
    "if [ -e $ini ] && command -v cairn >/dev/null && id cairn >/dev/null 2>&1; then echo package installed; fi\n"
    "for role in metadata storage-node gateway; do\n"
    "  [ ! -e /var/lib/cairn/$role/identity ] ||\n"
    "    printf '%s\\n' \"cluster:$role $(id_of $role cluster)\" \"node:$role $(id_of $role node)\"\n"
    "done\n"
    "for disk in $disks; do\n"
    "  if [ ! -d $disk ]; then state=missing\n"
    "  elif [ \"$(realpath $disk)\" != $disk ]; then state=link\n"
    "  elif [ -z \"$(ls -A $disk | grep -vxF lost+found)\" ]; then\n"
    "    [ \"$(stat -L -c %d $disk)\" = \"$(stat -c %d /)\" ] && state=empty-on-root || state=empty\n"
    "  elif [ -e /var/lib/cairn/storage-node/identity ] && sed 's/\\s\\+[#;].*//' $ini | grep -qxF \"dir = $disk\"; then state=taken\n"
    "  else state=used; fi\n"
    "  echo $disk $state\n"
    "done\n";

/* The lists of packages are fetched only where those that are there do not do. */
static const char install_script[] =
    SCRIPT_CHANGE
    "work=$(mktemp -d)\n"
    "trap 'rm -rf $work' EXIT\n"
    "chmod 755 $work\n"
    "printf %s \"$package\" | base64 -d >$work/cairn.deb\n"
    "export DEBIAN_FRONTEND=noninteractive\n"
    "apt() { apt-get -qy -o DPkg::Lock::Timeout=300 \"$@\" >$work/log 2>&1 9>&-; }\n"
    "apt install $work/cairn.deb || { apt update && apt install $work/cairn.deb; } || { tail -n 20 $work/log >&2; exit 1; }\n";

/* printf and export are the shell's own, and so have no command line. */
static const char start_script[] =
    SCRIPT_CHANGE
    "umask 077\n"
    "for disk in $disks; do chown cairn:cairn $disk; chmod 700 $disk; done\n"
    "ini_set $role \"$keys\" '' \"$lines\"\n"
    "if [ -n \"$token\" ]; then\n"
    "  printf '%s\\n' \"$token\" >/etc/cairn/$role.token\n"
    "  chown cairn /etc/cairn/$role.token\n"
    "elif [ ! -e /var/lib/cairn/metadata/identity ]; then\n"
    "  said=$(export CAIRN_ROOT_ACCESS_KEY=\"$access_key\" CAIRN_ROOT_SECRET_KEY=\"$secret_key\"\n"
    "         runuser -u cairn -- cairn cluster init --config $ini --erasure $erasure 2>&1 >/dev/null) || { echo \"$said\" >&2; exit 1; }\n"
    "fi\n"
    "if ! said=$(timeout 300 systemctl enable --now cairn-$role 2>&1 9>&-); then\n"
    "  echo \"cairn-$role does not start. $said\" >&2\n"
    "  journalctl -q -n 10 -o cat -u cairn-$role >&2 || true\n"
    "  exit 1\n"
    "fi\n"
    "rm -f /etc/cairn/$role.token\n";

static const char disk_script[] =
    SCRIPT_CHANGE
    "sed -n '/^\\s*\\[storage-node\\]/I,/^\\s*\\[/p' $ini | grep -qi '^\\s*dir\\s*=' ||\n"
    "  { echo \"[storage-node] of $ini names no disks: move the lines 'dir =' there\" >&2; exit 1; }\n"
    "if [ -n \"$line\" ]; then chown cairn:cairn $disk; chmod 700 $disk; fi\n"
    "ini_set storage-node dir \"$disk\" \"$line\"\n";

static const char stop_script[] =
    SCRIPT_CHANGE "[ \"$(id_of $role node)\" = $id ] ||\n"
                  "  { echo \"/var/lib/cairn/$role does not belong to the process $id: stop that process manually\" >&2; exit 1; }\n"
                  "said=$(systemctl disable --now cairn-$role 2>&1 9>&-) || { echo \"$said\" >&2; exit 1; }\n";

bool apply_machine_has(const json_t *machine, const char *role)
{
    return apply_listed(json_object_get(machine, "roles"), role);
}

char *apply_machine_address(const json_t *machine, unsigned port)
{
    const char *address = apply_text(machine, "address");
    return strchr(address, ':') != NULL ? mem_format("[%s]:%u", address, port) : mem_format("%s:%u", address, port);
}

static char *text_end(struct enc *text)
{
    char *copy = mem_strndup(text->len > 0 ? (const char *)text->data : "", text->len);
    enc_free(text);
    return copy;
}

char *apply_machine_voters(const struct apply_file *file, unsigned port)
{
    struct enc text = ENC_INIT;
    const char *name;
    json_t *machine;
    json_object_foreach(json_object_get(file->root, "nodes"), name, machine) {
        char *address = apply_machine_address(machine, port);
        if (apply_machine_has(machine, "metadata")) {
            enc_format(&text, "%s%s", text.len > 0 ? "," : "", address);
        }
        mem_free(address);
    }
    return text_end(&text);
}

/* Gives. */
static char *disks_text(const json_t *machine)
{
    struct enc text = ENC_INIT;
    size_t index;
    json_t *disk;
    json_array_foreach(json_object_get(machine, "disks"), index, disk) {
        enc_format(&text, "%s ", json_string_value(disk));
    }
    return text_end(&text);
}

static enum errc script_run(const struct apply *apply, const json_t *machine, const char *script, json_t *values, char **ret_text,
                            struct error *e)
{
    const char *destination = apply_text(machine, "ssh") != NULL ? apply_text(machine, "ssh") : apply_text(machine, "address");
    return apply_ssh_run(&apply->file, destination, script, values, ret_text, e);
}

enum errc apply_machine_look(const struct apply *apply, const json_t *machine, json_t **ret_seen, struct error *e)
{
    char *disks = disks_text(machine), *text = NULL;
    enum errc rc = script_run(apply, machine, look_script, json_pack("{s:s}", "disks", disks), &text, e);
    *ret_seen = json_object();
    for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *name = strsep(&line, " ");
        if (line != NULL) {
            (void)json_object_set_new(*ret_seen, name, json_stringn(line, strspn(line, "0123456789abcdefghijklmnopqrstuvwxyz-")));
        }
    }
    mem_free(text);
    mem_free(disks);
    return rc;
}

enum errc apply_machine_install(const struct apply *apply, const json_t *machine, struct error *e)
{
    char *path = apply_file_path(&apply->file, apply_text(apply->file.root, "package"));
    struct enc bytes = ENC_INIT;
    int failure = apply_bytes_read(path, PACKAGE_BYTES_MAX, &bytes);
    char *text = mem_alloc(base64_len(bytes.len) + 1);
    (void)base64_encode(bytes.data, bytes.len, text);
    enum errc rc = failure != 0 ? error_set_sys(e, failure, "cannot read %s", path)
                                : script_run(apply, machine, install_script, json_pack("{s:s}", "package", text), NULL, e);
    mem_free(text);
    enc_free(&bytes);
    mem_free(path);
    return rc;
}

/* Lines of a section, and their keys. */
struct section {
    struct enc lines, keys;
};

static void section_add(struct section *section, const char *key, const char *value)
{
    if (value != NULL) {
        enc_format(&section->lines, "%s = %s\n", key, value);
        enc_format(&section->keys, "%s ", key);
    }
}

/* Takes `value`. */
static void section_take(struct section *section, const char *key, char *value)
{
    section_add(section, key, value);
    mem_free(value);
}

static void section_fill(struct section *section, const json_t *machine, const char *role)
{
    size_t index;
    json_t *disk;
    section_take(section, "data", mem_format("/var/lib/cairn/%s", role));
    section_add(section, "zone", apply_text(machine, "zone"));
    if (strcmp(role, "metadata") == 0) {
        section_take(section, "listen", apply_machine_address(machine, MACHINE_VOTER_PORT));
        section_take(section, "admin-listen", apply_machine_address(machine, MACHINE_ADMIN_PORT));
    } else if (strcmp(role, "gateway") == 0) {
        section_take(section, "s3-listen", apply_machine_address(machine, MACHINE_S3_PORT));
        section_take(section, "admin-listen", apply_machine_address(machine, MACHINE_GATEWAY_ADMIN_PORT));
    } else {
        section_take(section, "listen", apply_machine_address(machine, MACHINE_STORAGE_PORT));
        section_add(section, "rack", apply_text(machine, "rack"));
        json_array_foreach(json_object_get(machine, "disks"), index, disk) {
            section_add(section, "dir", json_string_value(disk));
        }
    }
}

/* The addresses of those that vote now: the file may name some that are still to come. Gives. */
static enum errc join_find(const struct apply *apply, char **ret_join, struct error *e)
{
    struct enc text = ENC_INIT;
    json_t *answer = NULL, *member;
    size_t index;
    enum errc rc = apply_ask(apply, "metadata", NULL, &answer, e);
    json_array_foreach(json_object_get(answer, "members"), index, member) {
        const char *address = apply_text(member, "address");
        if (apply_same(apply_text(member, "role"), "voter") && address != NULL && *address != '\0') {
            enc_format(&text, "%s%s", text.len > 0 ? "," : "", address);
        }
    }
    json_decref(answer);
    *ret_join = text_end(&text);
    return rc == ERRC_OK && **ret_join == '\0' ? error_set(e, ERRC_UNAVAILABLE, "the voters have no leader: see 'cairn metadata list'")
                                               : rc;
}

enum errc apply_machine_start(const struct apply *apply, const char *name, const char *role, const char *token, struct error *e)
{
    const json_t *machine = json_object_get(json_object_get(apply->file.root, "nodes"), name);
    struct section section = { ENC_INIT, ENC_INIT };
    char *join = NULL;
    enum errc rc = token != NULL ? join_find(apply, &join, e) : ERRC_OK;
    section_add(&section, "name", name);
    section_fill(&section, machine, role);
    section_take(&section, "join", join);
    section_take(&section, "token-file", token != NULL ? mem_format("/etc/cairn/%s.token", role) : NULL);
    char *disks = disks_text(strcmp(role, "storage-node") == 0 ? machine : NULL);
    char *lines = text_end(&section.lines), *keys = text_end(&section.keys);
    if (rc == ERRC_OK) { /* the root keys go to the first voter alone */
        json_t *values = json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:s*,s:s*}", "role", role, "lines", lines, "keys", keys, "disks", disks,
                                   "token",
                                   token != NULL ? token : "", "erasure", apply_file_erasure(&apply->file), "access_key",
                                   token == NULL ? apply->admin.access_key : NULL, "secret_key",
                                   token == NULL ? apply->admin.secret_key : NULL);
        rc = script_run(apply, machine, start_script, values, NULL, e);
    }
    mem_free(disks);
    mem_free(lines);
    mem_free(keys);
    return rc;
}

enum errc apply_machine_disk(const struct apply *apply, const json_t *machine, const char *path, bool comes, struct error *e)
{
    json_t *values = json_pack("{s:s,s:o}", "disk", path, "line", comes ? json_sprintf("dir = %s\n", path) : json_string(""));
    return script_run(apply, machine, disk_script, values, NULL, e);
}

enum errc apply_machine_stop(const struct apply *apply, const json_t *machine, const char *role, const char *id, struct error *e)
{
    return script_run(apply, machine, stop_script, json_pack("{s:s,s:s}", "role", role, "id", id), NULL, e);
}

#include "tools/cli/buckets/site_verb.h"

#include "common/base/wording.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_run.h"

#include <stdio.h>
#include <string.h>

static bool role_is(const json_t *site, const char *role)
{
    return strcmp(format_text(site, "role"), role) == 0;
}

static bool has_cursor(const json_t *site)
{
    return json_is_string(json_object_get(site, "cursor"));
}

static void format_role(const json_t *site)
{
    const char *remote = format_text(site, "remote");
    if (role_is(site, "first")) {
        (void)printf("This is the primary site. Its standby is %s.\n", remote);
    } else if (role_is(site, "replaced")) {
        (void)printf("This site is REPLACED: %s has been promoted. Writes to this site are %s.\n", remote,
                     json_is_false(json_object_get(site, "writable")) ? "refused" : "no longer mirrored");
    } else if (role_is(site, "switching")) {
        (void)printf("This site is switching roles with %s. Writes are paused.\n", remote);
    } else if (role_is(site, "leaving")) {
        (void)printf("The mirror to %s is being ended.\n", remote);
    } else if (role_is(site, "stand-by")) {
        (void)printf("This site is a read-only standby.\n");
    } else if (role_is(site, "promoted")) {
        (void)printf("This site was promoted at %s, and accepts writes.\n", format_text(site, "since"));
    } else {
        (void)printf("There is no other site.\n");
    }
}

static void format_change(const json_t *site)
{
    const json_t *kept = json_object_get(site, "kept");
    char size[FORMAT_AMOUNT_BYTES];
    if (json_is_string(json_object_get(site, "step"))) {
        (void)printf("  Step       %s\n", format_text(site, "step"));
    }
    if (json_is_string(json_object_get(site, "next_command"))) {
        (void)printf("  Next       run '%s' here\n", format_text(site, "next_command"));
    }
    if (role_is(site, "first")) {
        (void)printf("  Fencing    %s\n", format_flag(site, "fence") ? "on" : "off: this site would still accept writes after a promotion");
    }
    if (json_is_object(kept)) {
        (void)printf("  Kept       %s (%s) that only this site had are in s3://%s\n", COUNT_OF(format_number(kept, "objects"), "object"),
                     format_bytes(format_number(kept, "bytes"), size), format_text(kept, "bucket"));
    }
}

void format_site(const json_t *site)
{
    char lag[FORMAT_AMOUNT_BYTES];
    format_role(site);
    if (role_is(site, "none")) {
        return;
    }
    format_change(site);
    if (has_cursor(site)) {
        (void)printf("  Cursor     %s, %s %s: every write that the primary site acknowledged before then is %s\n",
                     format_text(site, "cursor"), format_duration(format_number(site, "lag_seconds"), lag),
                     role_is(site, "promoted") ? "earlier" : "ago", json_is_string(json_object_get(site, "remote")) ? "there" : "here");
    } else {
        (void)printf("  Cursor     none: the initial copy is not complete\n");
    }
    if (json_is_string(json_object_get(site, "held_by"))) {
        (void)printf("  Held by    %s\n", format_text(site, "held_by"));
    }
    (void)printf("  Contact    %s\n  Mirrored   %s; %s pending, %lld have failed\n", format_text(site, "last_contact"),
                 COUNT_OF(format_number(site, "buckets"), "bucket"), COUNT_WITH(format_number(site, "pending"), "object is", "objects are"),
                 format_number(site, "failed"));
    if (format_number(site, "deletes_lost") + format_number(site, "buckets_left") > 0) {
        (void)printf("  Left over  up to %lld deleted versions and %lld deleted buckets remain on the standby\n",
                     format_number(site, "deletes_lost"), format_number(site, "buckets_left"));
    }
}

static void format_promoted(const json_t *site)
{
    format_site(site);
    (void)printf("Point your clients to this site. Lifecycle rules and inventories are inactive: see 'cairn lifecycle list' and "
                 "docs/guides/sites.md.\n"
                 "WARNING: keys, users and policies that were revoked at the primary after the cursor may still work here. Revoke them\n"
                 "again now. If that site returns, 'cairn site rejoin --dry-run' there lists them.\n");
}

void format_site_status(const json_t *status)
{
    char lag[FORMAT_AMOUNT_BYTES];
    const json_t *site = json_object_get(status, "site");
    bool is_held = json_is_string(json_object_get(site, "held_by"));
    if (json_is_object(site) && !role_is(site, "promoted")) {
        (void)printf("Site          %s, %s%s%s%s\n", format_text(site, "role"),
                     has_cursor(site) ? format_duration(format_number(site, "lag_seconds"), lag) : "no cursor yet",
                     has_cursor(site) ? " since the cursor" : "", is_held ? ": " : "", is_held ? format_text(site, "held_by") : "");
    }
}

int site_add_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/site",
                            json_pack("{s:s,s:b}", "remote", call->arguments[0], "fence", command_has(call, "--fence")), format_site);
}

int site_status_command(const struct command_call *call)
{
    return admin_request_print(call, "GET", "/admin/v1/site", NULL, format_site);
}

int site_promote_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/site/promote", json_pack("{s:b}", "force", command_has(call, "--force")), format_promoted);
}

int site_remove_command(const struct command_call *call)
{
    return admin_post_print(call, "/admin/v1/site/remove", json_object(), format_role);
}

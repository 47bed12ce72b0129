/* Advice about the other site. */
#include "server/admin/cluster/status_advice_parts.h"

#include <string.h>

#define MIRROR_STOPPED "site_mirror_stopped"

static void stop_advise(const struct advice *advice, const json_t *site)
{
    const char *stop = text_of(site, "stopped");
    if (strcmp(stop, "restore-hold") == 0) {
        advise(advice->problems, MIRROR_STOPPED, "cairn recovery finish",
               "Nothing is mirrored to the standby until the restore is finished.");
    } else if (strcmp(stop, "standby-newer") == 0) {
        advise(advice->problems, MIRROR_STOPPED, "cairn site rejoin",
               "The mirror has stopped, because this site was restored to a time before the standby's cursor. Promote the standby, and "
               "then rejoin it from here. Objects written here since the restore then move to a private bucket. If they matter more "
               "than what only the standby has, run the rejoin there instead.");
    } else if (strcmp(stop, "standby-restored") == 0 && strcmp(text_of(site, "role"), "stand-by") == 0) {
        advise(advice->problems, MIRROR_STOPPED, "cairn site rejoin",
               "This standby was restored, and receives nothing until it has rejoined.");
    } else if (stop[0] != '\0') {
        const char *command = text_of(site, "next_command");
        advise(advice->problems, MIRROR_STOPPED, command[0] != '\0' ? command : "cairn site status",
               "The mirror to the standby has stopped: %s.", text_of(site, "held_by"));
    }
}

void status_advice_site(const struct advice *advice)
{
    const json_t *site = json_object_get(advice->status, "site");
    const char *command = text_of(site, "next_command");
    if (strcmp(text_of(site, "role"), "replaced") == 0) {
        advise(advice->notices, "site_replaced", command, "The standby has been promoted in place of this site, which %s.",
               flag_of(site, "writable") ? "still accepts writes but no longer mirrors them" : "refuses writes");
    } else if (command[0] != '\0') {
        advise(advice->notices, "site_changing_roles", command, "This site refuses writes, and has not finished changing its role (%s).",
               text_of(site, text_of(site, "held_by")[0] != '\0' ? "held_by" : "step"));
    }
    stop_advise(advice, site);
}

/* Advice about failing links, and about the gateways that they keep from serving. */
#include "common/base/codec.h"
#include "server/admin/cluster/status_advice_parts.h"

#include <string.h>

#define NAMED_MAX 4 /* processes that have the same trouble with one address */

static const struct link_wording {
    const char *state, *trouble, *remedy;
    bool is_problem;
} wordings[] = {
    { "unreachable", "is running, but cannot be reached from", "Check the firewall, routes and cables for that port.", true },
    { "stalled", "answers only small messages from", "Check the MTU and packet loss between them.", true },
    { "unstable", "was recently unreachable from", "Writes avoid it for a while. If this recurs, check its cable and switch port.", false },
    { "slow", "is much slower than other nodes for", "Writes avoid it where they can. Check the speed and load of its link.", false },
};

static const char *role_text(const char *role)
{
    if (strcmp(role, "metadata") == 0) {
        return "voter";
    }
    return strcmp(role, "storage-node") == 0 ? "storage node" : role;
}

static void gateway_advise(const struct advice *advice, const json_t *gateway)
{
    const char *failure = "read or write";
    if (flag_of(gateway, "reads")) {
        failure = "write";
    } else if (flag_of(gateway, "writes")) {
        failure = "read all data";
    }
    advise(advice->problems, "gateway_failing", "cairn node list",
           "The gateway %s cannot %s, because it %s. Restore its links, or stop it so that clients use another.", text_of(gateway, "name"),
           failure, flag_of(gateway, "reaches_leader") ? "reaches too few storage nodes" : "does not reach the leader");
}

static void address_advise(const struct advice *advice, const struct link_wording *wording, const json_t *links)
{
    struct enc sources = ENC_INIT;
    const size_t count = json_array_size(links);
    for (size_t i = 0; i < count && i < NAMED_MAX; i++) {
        const json_t *link = json_array_get(links, i);
        enc_format(&sources, "%s%s %s", i > 0 ? ", " : "", role_text(text_of(link, "from_role")), text_of(link, "from"));
    }
    const json_t *first = json_array_get(links, 0);
    advise(wording->is_problem ? advice->problems : advice->notices, "link_failing", "cairn node list", "The %s %s at %s %s %.*s%s. %s",
           role_text(text_of(first, "to_role")), text_of(first, "to"), text_of(first, "address"), wording->trouble, (int)sources.len,
           (const char *)sources.data, count > NAMED_MAX ? " and others" : "", wording->remedy);
    enc_free(&sources);
}

static json_t *links_by_address(const json_t *links, const char *state)
{
    json_t *by_address = json_object();
    for (size_t i = 0; i < json_array_size(links); i++) {
        json_t *link = json_array_get(links, i);
        const char *address = text_of(link, "address");
        if (strcmp(text_of(link, "state"), state) != 0) {
            continue;
        }
        if (json_object_get(by_address, address) == NULL) {
            (void)json_object_set_new(by_address, address, json_array());
        }
        (void)json_array_append(json_object_get(by_address, address), link);
    }
    return by_address;
}

void status_advice_links(const struct advice *advice)
{
    const json_t *gateways = json_object_get(advice->status, "failing_gateways");
    for (size_t i = 0; i < json_array_size(gateways); i++) {
        gateway_advise(advice, json_array_get(gateways, i));
    }
    for (size_t i = 0; i < sizeof(wordings) / sizeof(wordings[0]); i++) {
        json_auto_t *by_address = links_by_address(json_object_get(advice->status, "failing_links"), wordings[i].state);
        for (void *at = json_object_iter(by_address); at != NULL; at = json_object_iter_next(by_address, at)) {
            address_advise(advice, &wordings[i], json_object_iter_value(at));
        }
    }
}

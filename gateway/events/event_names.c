#include "gateway/events/event_names.h"

#define WHAT(name) (1u << META_CHANGE_##name)

enum by { BY_ANY, BY_RULE, BY_OTHERS };

/* Those without a change are of things that never happen here. */
static const struct {
    struct event_name name;
    uint32_t whats;
    enum by by;
} events[] = {
    { { "ObjectCreated:Put", "2.1" }, WHAT(PUT), BY_ANY },
    { { "ObjectCreated:Post", "2.1" }, WHAT(POST), BY_ANY },
    { { "ObjectCreated:Copy", "2.1" }, WHAT(COPY), BY_ANY },
    { { "ObjectCreated:CompleteMultipartUpload", "2.1" }, WHAT(COMPLETE), BY_ANY },
    { { "ObjectRemoved:Delete", "2.1" }, WHAT(DELETE) | WHAT(ABSENT), BY_OTHERS },
    { { "ObjectRemoved:DeleteMarkerCreated", "2.1" }, WHAT(MARKER), BY_OTHERS },
    { { "LifecycleExpiration:Delete", "2.3" }, WHAT(DELETE), BY_RULE },
    { { "LifecycleExpiration:DeleteMarkerCreated", "2.3" }, WHAT(MARKER), BY_RULE },
    { { "LifecycleTransition", "2.3" }, WHAT(CLASS), BY_RULE },
    { { "ObjectTagging:Put", "2.3" }, WHAT(TAG), BY_ANY },
    { { "ObjectTagging:Delete", "2.3" }, WHAT(UNTAG), BY_ANY },
    { { "ObjectAcl:Put", "2.3" }, WHAT(ACL), BY_ANY },
    { { "ObjectRetention:Put", "2.3" }, WHAT(RETENTION), BY_ANY },
    { { "MultipartUpload:PartUploaded", "2.3" }, WHAT(PART), BY_ANY },
    { { "MultipartUpload:PartCopied", "2.3" }, WHAT(PART_COPY), BY_ANY },
    { { "MultipartUpload:Aborted", "2.3" }, WHAT(ABORT), BY_ANY },
    { { "ObjectAnnotation:Put", "2.3" }, 0, BY_ANY },
    { { "ObjectAnnotation:Delete", "2.3" }, 0, BY_ANY },
    { { "ObjectRestore:Post", "2.1" }, WHAT(RESTORE_POST), BY_ANY },
    { { "ObjectRestore:Completed", "2.1" }, WHAT(RESTORED), BY_ANY },
    { { "ObjectRestore:Delete", "2.3" }, WHAT(RESTORE_EXPIRED), BY_ANY },
    { { "IntelligentTiering", "2.3" }, 0, BY_ANY },
    { { "ReducedRedundancyLostObject", "2.1" }, 0, BY_ANY },
    { { "Replication:OperationFailedReplication", "2.2" }, 0, BY_ANY },
    { { "Replication:OperationNotTracked", "2.2" }, 0, BY_ANY },
    { { "Replication:OperationMissedThreshold", "2.2" }, 0, BY_ANY },
    { { "Replication:OperationReplicatedAfterThreshold", "2.2" }, 0, BY_ANY },
    /* MinIO's. */
    { { "ObjectAccessed:Get", "2.1" }, WHAT(GET), BY_ANY },
    { { "ObjectAccessed:Head", "2.1" }, WHAT(HEAD), BY_ANY },
    { { "ObjectTransition:Failed", "2.3" }, 0, BY_ANY },
};
#define EVENT_COUNT (sizeof(events) / sizeof(events[0]))

uint64_t event_mask_of_name(struct slice name)
{
    uint64_t mask = 0;
    if (!slice_starts(name, slice_str("s3:"))) {
        return 0;
    }
    name = slice_skip(name, strlen("s3:"));
    if (slice_equal_str(name, "ObjectTransition:*") || slice_equal_str(name, "ObjectTransition:Complete")) {
        name = slice_str("LifecycleTransition"); /* AWS's name for the same */
    }
    bool is_family = name.len > 2 && name.data[name.len - 2] == ':' && name.data[name.len - 1] == '*';
    for (size_t i = 0; i < EVENT_COUNT; i++) {
        struct slice text = slice_str(events[i].name.text);
        bool is_meant = is_family ? slice_starts(text, slice_of(name.data, name.len - 1)) : slice_equal(text, name);
        mask |= is_meant ? UINT64_C(1) << i : 0;
    }
    return mask;
}

uint64_t event_mask_of_reads(void)
{
    return event_mask_of_name(slice_str("s3:ObjectAccessed:*"));
}

const struct event_name *event_of_change(const struct meta_change *change, uint64_t *ret_mask)
{
    if (change->cause == META_CAUSE_MIGRATION) {
        return NULL;
    }
    enum by by = change->cause == META_CAUSE_RULE ? BY_RULE : BY_OTHERS;
    for (size_t i = 0; i < EVENT_COUNT; i++) {
        if ((events[i].whats & (1u << change->what)) != 0 && (events[i].by == BY_ANY || events[i].by == by)) {
            *ret_mask = UINT64_C(1) << i;
            return &events[i].name;
        }
    }
    return NULL;
}

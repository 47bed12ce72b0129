/* adopt_parts - writes the part list and manifests of a multipart version that a salvage has found in bundles. */
#ifndef METADATA_MACHINE_APPLY_ADOPT_PARTS_H
#define METADATA_MACHINE_APPLY_ADOPT_PARTS_H

#include "metadata/machine/machine_state.h"

/* Whether the parts ascend, and the references are those of one part after the other. */
bool adopt_parts_valid(const struct meta_body *given);
/* Sets the fields of *body that name them. */
void adopt_parts_put(struct apply *a, const struct meta_object_put *cmd, struct body_record *body);

/* Names the manifest of a part that no upload has made. Copies use it too. */
void adopt_part_id_make(struct apply *a, const uint8_t upload_id[16], uint64_t bucket_id, uint32_t place, uint8_t ret_id[16]);

#endif

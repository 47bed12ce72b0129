/*
 * unit_opener - the logical bytes of a sealed extent, out of the cells that a read_unit has got.
 *
 * Cells may be shared with a cache, so bytes are opened into buffers of their own. Thread: the unit's executor.
 */
#ifndef GATEWAY_DATA_UNIT_OPENER_H
#define GATEWAY_DATA_UNIT_OPENER_H

#include "common/base/crypto/aead.h"
#include "gateway/data/read_unit.h"

/*
 * Opens some of `length` logical bytes from `offset` of the extent on; the unit is READY, with all sealed units that hold them.
 * opener: has the extent's data key. Gives the buffer. False: a tag does not hold, and nothing is given.
 */
MUST_CHECK bool unit_open(const struct read_unit *unit, struct aead *opener, uint64_t offset, uint64_t length, struct slice *ret_bytes,
                          struct buffer **ret_buffer);

#endif

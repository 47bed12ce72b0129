#include "metadata/machine/machine_state.h"

enum errc apply_bundle_put(struct apply *a, const struct meta_bundle_put *cmd)
{
    (void)cmd;
    apply_outcome(a, META_INVALID);
    return ERRC_OK;
}

"""minio-go's functional program once more, over TLS: only there it runs its cases of SSE-C. A minute or two, so only where it is named."""
from tests.clients import client_minio_go

TLS = True
SERVER_ARGS = client_minio_go.SERVER_ARGS
run = client_minio_go.run

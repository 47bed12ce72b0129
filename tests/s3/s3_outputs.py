"""The gateway's code names every header and element that botocore's model gives to the answer of an operation that Cairn offers.

This finds what is never sent. Whether each is sent at the right moment is for the other cases to show.
"""
import pathlib
import re

from tests.s3 import sdk
from tests.s3.s3_world import case, equal, true

GATEWAY = pathlib.Path(__file__).resolve().parents[2] / "gateway"
ASSEMBLED = re.compile(r"Checksum|x-amz-checksum-|x-amz-server-side-encryption|xsi:type")  # the code builds these names from parts
NOT_SENT = {
    "x-amz-archive-status",  # of the archive tiers of Intelligent-Tiering
    "Or",  # inside the Not of a replication rule, which is refused
    "x-amz-restore-output-path",  # of SELECT requests
    "x-amz-bucket-location-type", "x-amz-bucket-location-name", "x-amz-object-size",  # of directory buckets
}
ALWAYS_NONE = {  # Cairn stores no such thing, so these answer that there is none.
    "GetObjectAnnotation", "ListObjectAnnotations", "GetBucketMetadataConfiguration", "GetBucketMetadataTableConfiguration",
}


def wire_names(shape):
    if shape.type_name == "list":
        yield from wire_names(shape.member)
    if shape.type_name == "structure":
        for name, member in shape.members.items():
            if name != shape.serialization.get("payload"):
                yield member.serialization.get("name", name)
            yield from wire_names(member)


@case("GetObject", "the code names every header and element that the model gives to any answer, except those of archives", "Choice")
def outputs_are_named(_):
    code = "".join(path.read_text() for path in GATEWAY.rglob("*.[ch]") if "known_names" not in path.name)
    named = set(re.findall(r'(?<=["<])[\w-]+(?=[">])', code.lower()))
    offered = re.findall(r'X\(\w+, "(\w+)".*, true,', (GATEWAY / "s3/s3_operations.h").read_text())
    model = sdk.SESSION.get_service_model("s3")
    outputs = {name: model.operation_model(name).output_shape for name in set(offered) - ALWAYS_NONE if name in model.operation_names}
    true(len(outputs) > 50, "the table of operations was not read")
    missing = sorted({f"{operation} never answers with {name}" for operation, shape in outputs.items() if shape is not None
                      for name in wire_names(shape) if name.lower() not in named and name not in NOT_SENT and not ASSEMBLED.match(name)})
    equal(missing, [], "missing")

"""The three kinds of user who do each task of the file manager: root, a tenant's administrator, and a user with one prefix."""
import dataclasses
import functools
from collections.abc import Callable
from typing import Any

from tests.console.console_world import World, expect
from tests.console.files_page import names
from tests.iam.iam_world import Caller, allow, member, root_of

HOME = "team/"
OBJECT_ACTIONS = ["s3:GetObject", "s3:GetObjectVersion", "s3:GetObjectTagging", "s3:GetObjectVersionTagging", "s3:PutObject",
                  "s3:PutObjectTagging", "s3:AbortMultipartUpload", "s3:DeleteObject"]


@dataclasses.dataclass
class Role:
    """Somebody who works below HOME in two buckets. `owner` prepares and inspects those buckets."""
    name: str
    world: World
    store: Any
    owner: Caller
    user: Caller
    bucket: str
    other_bucket: str

    def put(self, files: dict[str, bytes], bucket: str | None = None, **options: Any) -> None:
        for name, body in files.items():
            self.owner.s3.put_object(Bucket=bucket or self.bucket, Key=HOME + name, Body=body, **options)

    def files(self, bucket: str | None = None) -> dict[str, bytes]:
        bucket = bucket or self.bucket
        keys = [row["Key"] for row in self.owner.s3.list_objects_v2(Bucket=bucket).get("Contents", [])]
        return {key.removeprefix(HOME): self.owner.s3.get_object(Bucket=bucket, Key=key)["Body"].read() for key in keys}

    def head(self, name: str, bucket: str | None = None) -> dict[str, Any]:
        return dict(self.owner.s3.head_object(Bucket=bucket or self.bucket, Key=HOME + name))

    def tags(self, name: str, bucket: str | None = None) -> dict[str, str]:
        tags = self.owner.s3.get_object_tagging(Bucket=bucket or self.bucket, Key=HOME + name)["TagSet"]
        return {tag["Key"]: tag["Value"] for tag in tags}

    def keep_versions(self) -> None:
        self.owner.s3.put_bucket_versioning(Bucket=self.bucket, VersioningConfiguration={"Status": "Enabled"})

    def open(self, has_files: bool = True) -> Any:
        page = self.world.open(self.store, f"files/{self.bucket}/{HOME}", keys=(self.user.access, self.user.secret))
        if has_files:
            expect(names(page).first).to_be_visible()
        return page

    def check(self, page: Any, view: str) -> None:
        """The views are the same for all, so one role is enough."""
        if self.name == "member":
            self.world.check(page, view)


def prefix_statements(*buckets: str) -> list[dict[str, Any]]:
    """What the console's "Grant access" gives for reading and writing one folder."""
    arns = [f"arn:aws:s3:::{bucket}" for bucket in buckets]
    return [allow(OBJECT_ACTIONS, [f"{arn}/{HOME}*" for arn in arns]), allow("s3:GetBucketVersioning", arns),
            allow(["s3:ListBucket", "s3:ListBucketVersions"], arns, Condition={"StringLike": {"s3:prefix": f"{HOME}*"}})]


def tenant_of(store: Any, name: str) -> Caller:
    return Caller(store.port, store.ask("user", "create", name, "--policy", "aws/AdministratorAccess"))


def role_of(world: World, store: Any, name: str) -> Role:
    buckets = f"{name}-files", f"{name}-other"
    owner = root_of(store) if name == "root" else tenant_of(store, f"{name}-account")
    for bucket in buckets:
        owner.s3.create_bucket(Bucket=bucket)
    user = member(owner, "clerk", *prefix_statements(*buckets)) if name == "member" else owner
    return Role(name, world, store, owner, user, *buckets)


def for_each_role(task: Callable[[Role], None]) -> Callable[[World], None]:
    @functools.wraps(task)
    def case(world: World) -> None:
        store = world.server(disks=1)
        for name in ("member", "tenant", "root"):
            task(role_of(world, store, name))
            world.contexts.pop().close()
    return case

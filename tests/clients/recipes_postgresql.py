"""The recipes that back up PostgreSQL. The restored database must have rows that only the archived log contains."""
import contextlib
import os
import shutil

from tests.harness import debian
from tests.harness.counter import equal
from tests.harness.ports import free_ports
from tests.harness.process import need
from tests.harness.waiting import until

NOBODY = 65534
DIGEST = "SELECT count(*), md5(string_agg(note, '' ORDER BY id)) FROM notes"


def unpack(recipe, package, *paths):
    """Installing it would start a service. It is copied, because PostgreSQL's user may be unable to read the checkout."""
    shutil.copytree(debian.folders(package, paths) + "/usr", recipe.home / "usr", dirs_exist_ok=True,
                    ignore=shutil.ignore_patterns("bitcode", "man"))


class Database:
    def __init__(self, recipe):
        self.recipe, self.data, self.port = recipe, recipe.home / "data", free_ports(1)[0]
        unpack(recipe, "postgresql-15", "usr/lib/postgresql/15/bin", "usr/lib/postgresql/15/lib", "usr/share/postgresql")
        unpack(recipe, "postgresql-client-15", "usr/lib/postgresql/15/bin/psql")
        recipe.add_programs(recipe.home / "usr/lib/postgresql/15/bin")
        recipe.replacements["/var/lib/postgresql/15/main"] = str(self.data)
        recipe.env.update(PGHOST=str(recipe.home), PGPORT=str(self.port), PGDATABASE="postgres")
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root
            os.chown(recipe.home, NOBODY, NOBODY)
            recipe.as_user = ["setpriv", "--reuid", NOBODY, "--regid", NOBODY, "--clear-groups"]

    def sql(self, statement, **options):
        return self.recipe.run("psql", "-XAtc", statement, **options).strip()

    @contextlib.contextmanager
    def running(self):
        # pg_ctl, because every child of PostgreSQL leaves its process group
        control = ["pg_ctl", "-D", self.data, "-t", "120"]
        try:
            self.recipe.run(*control, "-l", "postgres.log", "-o", f"-k {self.recipe.home} -c listen_addresses=", "start")
            until("recovery has ended", lambda: self.sql("SELECT pg_is_in_recovery()", status=None) == "f")
            yield
        finally:
            self.recipe.run(*control, "-m", "immediate", "stop", status=None)

    def add_rows(self, first):
        self.sql(f"INSERT INTO notes SELECT id, md5(random()::text) FROM generate_series({first}, {first + 9999}) id")  # noqa: S608

    def back_up_and_restore(self):
        """Takes three blocks: the lines for postgresql.conf, the backup and the restore."""
        self.recipe.run("initdb", "--no-sync", "-D", self.data)
        with (self.data / "postgresql.conf").open("a") as settings:
            settings.write(self.recipe.next_block())
        with self.running():
            self.sql("CREATE TABLE notes (id integer, note text)")
            self.add_rows(0)
            self.recipe.type(self.recipe.next_block())
            self.add_rows(10000)
            written, segment = self.sql(DIGEST), self.sql("SELECT pg_walfile_name(pg_switch_wal())")
            until(f"{segment} is archived", (self.data / "pg_wal" / "archive_status" / f"{segment}.done").exists)
        shutil.rmtree(self.data)
        self.recipe.run("mkdir", "-m", "700", self.data)
        self.recipe.type(self.recipe.next_block())
        with self.running():
            equal(self.sql(DIGEST), written, "the restored rows")


def pgbackrest(recipe):
    unpack(recipe, "pgbackrest", "usr/bin/pgbackrest")
    recipe.add_programs(recipe.home / "usr/bin")
    recipe.make_bucket("pgbackrest")
    database, home = Database(recipe), recipe.home
    recipe.replacements.update({"s3.example.com": "localhost", "port=9000": f"port={recipe.server.port}",
                                "/etc/ssl/cairn-ca.pem": str(shutil.copy(recipe.server.cert, home))})
    # These keep it away from the machine's own folders and database.
    recipe.env.update(PGBACKREST_CONFIG=str(recipe.save_block("pgbackrest.conf")), PGBACKREST_LOCK_PATH=str(home / "locks"),
                      PGBACKREST_LOG_PATH=str(home), PGBACKREST_SPOOL_PATH=str(home / "spool"), PGBACKREST_PG1_SOCKET_PATH=str(home),
                      PGBACKREST_PG1_PORT=str(database.port))
    database.back_up_and_restore()


def barman_cloud(recipe):
    need("barman-cloud-backup")
    recipe.make_bucket("barman")
    database = Database(recipe)
    recipe.save_block(".aws/credentials")
    database.back_up_and_restore()

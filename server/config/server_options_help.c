/* --help of each command, and its name: declared in server_options.h. */
#include "common/base/assert.h"
#include "server/config/option_rows.h"

#include <stdio.h>
#include <string.h>

#define LEFT_COLUMNS 28
#define TEXT_COLUMNS 76

struct command_text {
    enum server_command command;
    const char *name;
    const char *before; /* the help's options stand between */
    const char *after;
};

static const struct command_text texts[] = {
    { SERVER_ALL, "server",
      "Usage: cairn server [OPTION]... DIR...\n"
      "   or: cairn server [OPTION]... --cluster HOST,HOST,... DIR...\n"
      "   or: cairn server [OPTION]... http://HOST{1...N}/DIR...\n"
      "Store and serve S3 objects on the given directories, each of them a disk. For a cluster, run the\n"
      "second or third form on every machine, with the same root keys in the environment.\n\n"
      "The first start creates a store in empty directories. It creates a missing directory if its\n"
      "parent exists. Later starts accept the directories in any order. Directories added later join as\n"
      "new disks. Options:\n",
      "\nWithout --erasure the number of directories decides: 1 -> 1+0 (no redundancy),\n"
      "2 -> 1+1, 3 -> 2+1, 4 -> 2+2, 5 -> 3+2, 6 to 11 -> 4+2, 12 and more -> 8+4.\n"
      "A cluster chooses a scheme that survives the loss of any one machine.\n\n"
      "Environment:\n"
      "  CAIRN_ROOT_ACCESS_KEY, CAIRN_ROOT_SECRET_KEY\n"
      "                            root credentials. If unset, the first start generates and prints\n"
      "                            them. New values replace the stored credentials.\n"
      "  MINIO_ROOT_USER, MINIO_ROOT_PASSWORD, MINIO_DOMAIN and others\n"
      "                            have the same meaning as in MinIO (docs/reference/from-minio.md)\n\n"
      "Signals: SIGTERM, SIGINT finish the requests in progress, then exit 0; SIGHUP reloads TLS files.\n" },
    { SERVER_CLUSTER_INIT, "cluster init",
      "Usage: cairn cluster init --data DIR --listen ADDR:PORT [OPTION]...\n"
      "   or: cairn cluster init --data DIR --listen ADDR:PORT [OPTION]... --from DIR DIR...\n"
      "Create a cluster with its certificate authority, root credentials and first metadata voter. With --from it takes over\n"
      "the buckets, objects and root credentials of a 'cairn server', whose directories become disks of its first node.\n\n"
      "This starts no process; start the voter with 'cairn metadata --data DIR --listen ADDR:PORT'. Options:\n",
      "\nEnvironment:\n"
      "  CAIRN_ROOT_ACCESS_KEY, CAIRN_ROOT_SECRET_KEY\n"
      "                            root credentials; generated and printed once if unset\n" },
    { SERVER_METADATA, "metadata",
      "Usage: cairn metadata --data DIR --listen ADDR:PORT [--join ADDR:PORT,... --token-file FILE] [OPTION]...\n"
      "Run a voter of the metadata service. The first one is created by 'cairn cluster init'. Options:\n",
      "\nEnvironment:\n"
      "  CAIRN_ROOT_ACCESS_KEY, CAIRN_ROOT_SECRET_KEY\n"
      "                            new root credentials, for every voter and every gateway\n\n"
      "Signals: SIGTERM, SIGINT shut down cleanly, then exit 0.\n" },
    { SERVER_METADATA_RECOVER, "metadata recover",
      "Usage: cairn metadata recover --data DIR --i-accept-data-loss\n"
      "After a majority of the voters is permanently lost, make the stopped voter in DIR the only voter.\n"
      "Check their machines first: a voter that is merely cut off from the others also reports that there is no leader.\n\n"
      "Without --i-accept-data-loss it only prints the position of the voter's log. Run it on each surviving voter, and choose\n"
      "the one with the highest term, then the highest index. Options:\n",
      "\nAcknowledged changes that had not reached this voter are lost. Delete the lost voters' data:\n"
      "if they ran again, there would be two clusters. Then start this voter, and let others join.\n"
      "With 'cairn server --cluster', the new voter is refused if the cluster still has a leader.\n" },
    { SERVER_METADATA_REBUILD, "metadata rebuild",
      "Usage: cairn metadata rebuild --data DIR --recovery-file FILE --listen ADDR:PORT\n"
      "                              --from s3://BUCKET/PREFIX --endpoint URL --i-accept-data-loss\n"
      "After all voters are lost, create a new voter from a backup made by 'cairn metadata backup'.\n\n"
      "DIR must be empty or absent. Instead of a recovery file, DIR may hold a saved copy of any voter's files identity,\n"
      "node.key, node.pem, ca.pem, ca.key and credentials. Without --i-accept-data-loss it only says which backup\n"
      "it would restore. Options:\n",
      "\nEnvironment:\n"
      "  AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, AWS_REGION, AWS_ENDPOINT_URL, AWS_CA_BUNDLE\n"
      "                            settings for the bucket that holds the backups\n\n"
      "The metadata returns to the time of the backup. Objects deleted since then reappear and may be\n"
      "unreadable. 'cairn metadata salvage' recovers most objects written since then. See docs/guides/restore.md.\n"
      "With 'cairn server --cluster', the new voter is refused if the cluster still has a leader.\n" },
    { SERVER_STORAGE_NODE, "storage-node",
      "Usage: cairn storage-node --data DIR --listen ADDR:PORT [--join ADDR:PORT,... --token-file FILE] [OPTION]... DISK...\n"
      "Store shards in the given directories, each of them a disk. Options:\n",
      "\nSignals: SIGTERM, SIGINT refuse new shards, wait up to 30 seconds for those of running uploads, then exit 0.\n" },
    { SERVER_GATEWAY, "gateway",
      "Usage: cairn gateway --data DIR [--join ADDR:PORT,... --token-file FILE] [OPTION]...\n"
      "Serve S3 from a cluster. A gateway keeps no data; run as many as you like. Options:\n",
      "\nEnvironment:\n"
      "  CAIRN_ROOT_ACCESS_KEY, CAIRN_ROOT_SECRET_KEY\n"
      "                            new root credentials, for every voter and every gateway\n\n"
      "Signals: SIGTERM, SIGINT finish the requests in progress, then exit 0; SIGHUP reloads TLS files.\n" },
};

static const struct command_text *text_find(enum server_command command)
{
    size_t i = 0;
    while (texts[i].command != command) {
        i++;
        ASSERT(i < sizeof(texts) / sizeof(texts[0]));
    }
    return &texts[i];
}

const char *server_command_name(enum server_command command)
{
    return text_find(command)->name;
}

/* How much of the text fits into a line; a word that is wider stands alone. */
static size_t line_len(const char *text)
{
    size_t len = strcspn(text, " "), more = len;
    while (more <= TEXT_COLUMNS && text[more] != '\0') {
        len = more;
        more += 1 + strcspn(text + more + 1, " ");
    }
    return more <= TEXT_COLUMNS ? more : len;
}

static void row_print(const struct option_row *row)
{
    char text[OPTION_HELP_BYTES];
    int left = printf("  --%s%s%s", row->name, row->argument != NULL ? " " : "", row->argument != NULL ? row->argument : "");
    if (left >= LEFT_COLUMNS) {
        (void)printf("\n");
        left = 0;
    }
    option_row_help(row, text);
    for (const char *line = text; *line != '\0'; left = 0) {
        size_t len = line_len(line);
        (void)printf("%*s%.*s\n", LEFT_COLUMNS - left, "", (int)len, line);
        line += len + strspn(line + len, " ");
    }
}

void server_options_help(enum server_command command)
{
    const struct command_text *text = text_find(command);
    (void)printf("%s", text->before);
    for (const struct option_row *row = option_rows; row->name != NULL; row++) {
        if (row->help != NULL && row->place != OPTION_FILE && (row->commands & command) != 0) {
            row_print(row);
        }
    }
    (void)printf("%s", text->after);
}

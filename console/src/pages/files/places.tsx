// The buckets and folders that the user may use. The server finds them for a user who cannot list the way there.
import type { ComponentChildren } from "preact";
import { consoleAction, hasStatus, listBuckets } from "../../api";
import { Icon, Name, Table, Time } from "../../ui";
import { type Folder, folderHref } from "./keys";

/** Its prefix need not end with a slash, if a policy allows the names that start with some text. */
export type Place = Folder & { created?: string };

export interface Places {
  places: Place[];
  is_truncated?: boolean;
  /** The user may not list the buckets. */
  isRestricted?: boolean;
}

export function pathOf({ bucket, prefix }: Folder): string {
  return `${bucket}/${prefix}`;
}

/** Without a bucket, it searches those of the user's account. */
export async function listPlaces(bucket: string | undefined, signal: AbortSignal): Promise<Places> {
  try {
    return await consoleAction<Places>("ListPlaces", { Bucket: bucket }, signal);
  } catch (error) {
    if (hasStatus(error, 403)) return { places: [] };
    throw error;
  }
}

export async function listStartPlaces(signal: AbortSignal): Promise<Places> {
  try {
    return { places: (await listBuckets(signal)).map(({ name, created }) => ({ bucket: name, prefix: "", created })) };
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
    return { ...(await listPlaces(undefined, signal)), isRestricted: true };
  }
}

function labelOf(place: Place): string {
  const path = pathOf(place);
  return path.endsWith("/") ? path.slice(0, -1) : `${path}…`;
}

export function PlaceTable({ places, empty }: { places: Place[]; empty?: ComponentChildren }) {
  const hasFolders = places.some(({ prefix }) => prefix);
  return (
    <Table
      label={hasFolders ? "Your folders" : "Buckets"}
      rows={places}
      rowKey={pathOf}
      rowHref={folderHref}
      filter={places.length > 1 ? labelOf : undefined}
      empty={empty}
      columns={[
        {
          header: hasFolders ? "Bucket or folder" : "Bucket",
          sort: labelOf,
          cell: (place) => (
            <>
              <Icon name={place.prefix ? "folder" : "bucket"} />
              <Name value={labelOf(place)} />
            </>
          ),
        },
        places.some(({ created }) => created) && {
          header: "Created",
          align: "right",
          sort: ({ created = "" }) => created,
          cell: ({ created }) => <Time value={created} />,
        },
      ]}
    />
  );
}

import { useLoad } from "../../../lib";
import { listOwnedBuckets } from "../../access/data/accounts";
import { type TabProps, unlessDenied } from "../bucket";
import { InventoriesCard } from "./inventories";
import { LoggingCard } from "./logging";

export function ReportsTab({ bucket }: TabProps) {
  const buckets = useLoad(() => unlessDenied(listOwnedBuckets()), []).data ?? [];
  const account = buckets.find(({ name }) => name === bucket.name)?.account;
  const neighbours = buckets.filter((other) => other.account === account).map(({ name }) => name);
  return (
    <>
      {bucket.may("GetBucketLogging") && <LoggingCard bucket={bucket} neighbours={neighbours} />}
      {bucket.may("GetInventoryConfiguration") && <InventoriesCard bucket={bucket} neighbours={neighbours} account={account} />}
    </>
  );
}

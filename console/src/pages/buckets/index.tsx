import type { Route } from "../../lib";
import { BucketList } from "./list";
import { BucketTabs } from "./tabs";
import "./buckets.css";

export default function BucketsPage({ path: [name, tab], query }: Route) {
  if (!name) return <BucketList isCreating={query.create !== undefined} />;
  return <BucketTabs key={name} name={name} tabId={tab} showsJson={query.view === "json"} />;
}

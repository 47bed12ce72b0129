// The question is part of the address, so that other pages can link to a simulation and people can share one.
import { useLayoutEffect, useState } from "preact/hooks";
import { href, navigate, type Route, useLoad } from "../../lib";
import { Card, EmptyState, ErrorNotice, Form, Loading, TextArea, TextField } from "../../ui";
import { listOwnedBuckets } from "./data/accounts";
import { directory } from "./data/directory";
import { isOperator } from "./data/rights";
import { type Question, simulate } from "./data/simulation";
import { SectionHeader } from "./sections";
import { Verdict } from "./verdict";

const USUAL_ACTIONS = [
  "GetObject",
  "PutObject",
  "DeleteObject",
  "ListBucket",
  "GetObjectVersion",
  "DeleteObjectVersion",
  "ListBucketVersions",
  "PutObjectTagging",
  "PutObjectRetention",
  "PutBucketPolicy",
  "ListAllMyBuckets",
  "DeleteBucket",
].map((name) => `s3:${name}`);

const addressOf = (question: Question) => href(["access", "simulator"], { ...question });

function QuestionForm({ asked, onAsk }: { asked: Question; onAsk: (question: Question) => unknown }) {
  const [draft, setDraft] = useState(asked);
  useLayoutEffect(() => setDraft(asked), [addressOf(asked)]);
  // These are only suggestions, so the form works without them.
  const users = useLoad(() => directory().list("user"), []).data ?? [];
  const roles = useLoad(() => directory().list("role"), []).data ?? [];
  const buckets = useLoad(listOwnedBuckets, []).data ?? [];
  const field = (key: keyof Question) => ({ value: draft[key], onChange: (value: string) => setDraft({ ...draft, [key]: value }) });
  return (
    <Form submitLabel="Simulate" onSubmit={() => onAsk(draft)}>
      <div class="columns narrow">
        <TextField
          label="Who"
          required
          hint={isOperator() ? "A user, role/NAME, key/KEY, or - for anonymous." : "A user, or role/NAME."}
          suggestions={[...users.map(({ name }) => name), ...roles.map(({ name }) => `role/${name}`)]}
          {...field("user")}
        />
        <TextField label="Action" required placeholder="s3:GetObject" suggestions={USUAL_ACTIONS} {...field("action")} />
        <TextField
          label="Resource"
          required
          placeholder="bucket/folder/file"
          hint="A bucket, an object, or * for neither."
          suggestions={buckets.map(({ name }) => name)}
          {...field("resource")}
        />
      </div>
      <details open={asked.context !== "" || undefined}>
        <summary>Conditions</summary>
        <TextArea
          label="Condition keys"
          mono
          rows={3}
          placeholder="s3:prefix=reports/"
          hint="Write one KEY=VALUE per line. The request has no address, time or prefix unless you give it here."
          {...field("context")}
        />
      </details>
    </Form>
  );
}

export function Simulator({ query: { user = "", action = "", resource = "", context = "" } }: Route) {
  const asked = { user, action, resource, context };
  const isComplete = Boolean(user && action && resource);
  const { data, error, loading, reload } = useLoad(async () => (isComplete ? simulate(asked) : undefined), [addressOf(asked)]);
  const ask = (question: Question) => (addressOf(question) === addressOf(asked) ? reload() : navigate(addressOf(question)));
  const result = () => {
    if (!isComplete)
      return (
        <EmptyState icon="shield" title="Describe a request">
          It is decided like a real one, but nothing is read or changed.
        </EmptyState>
      );
    if (loading) return <Loading />;
    return data && !error ? <Verdict question={asked} decision={data} /> : <ErrorNotice error={error} />;
  };
  return (
    <>
      <SectionHeader section="simulator" />
      <Card>
        <QuestionForm asked={asked} onAsk={ask} />
      </Card>
      {result()}
    </>
  );
}

import { admin } from "../../../api";
import { formatCount, plural, sentence } from "../../../lib";
import { Badge, confirm, Name, Time, toast } from "../../../ui";
import { ServicesCard } from "../outbound/card";
import type { Service, ServiceKind, ServiceSetting, Services } from "../outbound/services";

const LOGIN: ServiceSetting[] = [
  { name: "user", label: "User" },
  { name: "password", label: "Password", type: "password" },
];
const AUTHORIZATION: ServiceSetting = { name: "authorization", label: "Authorization header", type: "password" };

export const TARGETS: ServiceKind = {
  noun: "target",
  title: "Targets",
  description: "A target is a webhook, broker or database that receives events. Other buckets can use it too.",
  writeAction: "cairn:EventWrite",
  settingsExample: "format=cloudevents or timeout=20",
  protocols: [
    {
      value: "webhook",
      label: "Webhook",
      urlExample: "https://hooks.example.com/s3",
      settings: [{ name: "secret", label: "Signing secret", type: "password" }, AUTHORIZATION],
    },
    {
      value: "kafka",
      label: "Kafka",
      urlExample: "kafka://HOST:9092/TOPIC",
      settings: [...LOGIN, { name: "sasl", label: "SASL mechanism" }],
    },
    { value: "nats", label: "NATS JetStream", urlExample: "nats://HOST:4222/SUBJECT", settings: LOGIN },
    {
      value: "amqp",
      label: "AMQP (RabbitMQ)",
      urlExample: "amqp://HOST:5672",
      settings: [...LOGIN, { name: "exchange", label: "Exchange" }, { name: "routing-key", label: "Routing key" }],
    },
    {
      value: "redis",
      label: "Redis",
      urlExample: "redis://HOST:6379",
      settings: [...LOGIN, { name: "stream", label: "Stream", required: true }],
    },
    {
      value: "postgresql",
      label: "PostgreSQL",
      urlExample: "postgresql://HOST:5432/DATABASE",
      settings: [...LOGIN, { name: "table", label: "Table", placeholder: "cairn_events" }],
    },
    { value: "mqtt", label: "MQTT", urlExample: "mqtt://HOST:1883/TOPIC", settings: LOGIN },
    {
      value: "lambda",
      label: "Lambda function",
      urlExample: "https://lambda.example.com",
      settings: [
        { name: "function", label: "Function" },
        { name: "region", label: "Region" },
        { name: "access-key", label: "Access key" },
        { name: "secret-key", label: "Secret key", type: "password" },
      ],
    },
    { value: "purge", label: "Cache purge", urlExample: "http://cache.example.com:6081", settings: [AUTHORIZATION] },
  ],
};

function Delivery({ target }: { target: Service }) {
  if (target.failing_since)
    return (
      <>
        <Badge dot tone="danger">
          Failing
        </Badge>
        {target.error && (
          <div class="muted small">
            <Name wrap value={sentence(target.error)} />
          </div>
        )}
      </>
    );
  return target.last_delivered ? (
    <Badge dot tone="ok">
      Delivered <Time value={target.last_delivered} />
    </Badge>
  ) : (
    <Badge dot>No events yet</Badge>
  );
}

export function TargetsCard({ bucket, targets }: { bucket: string; targets: Services }) {
  const skip = async ({ name }: Service) => {
    const isSkipped = await confirm({
      title: "Skip the blocked message?",
      loss: `The oldest waiting message of this bucket will never reach ${name}. The messages behind it can then be delivered.`,
      confirmLabel: "Skip message",
      action: () => admin.post("targets/skip", { name, bucket }).then(targets.reload),
    });
    if (isSkipped) toast("The message was skipped.");
  };
  const isBlocked = (target: Service) => target.failing_since !== null && target.waiting > 0 && target.buckets.includes(bucket);
  return (
    <ServicesCard
      services={targets}
      menuItem={(target) => isBlocked(target) && { label: "Skip the blocked message", icon: "arrow-right", onSelect: () => skip(target) }}
      columns={[
        {
          header: "Backlog",
          cell: ({ waiting, dropped }) => `${plural(waiting, "event")}${dropped ? `, ${formatCount(dropped)} dropped` : ""}`,
        },
        { header: "Delivery", cell: (target) => <Delivery target={target} /> },
      ]}
    />
  );
}

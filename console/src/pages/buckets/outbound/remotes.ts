import type { ServiceKind } from "./services";

export const REMOTES: ServiceKind = {
  noun: "remote",
  title: "Remotes",
  description: "A remote is another Cairn, MinIO or S3 service. Other buckets can use it too.",
  writeAction: "cairn:SiteWrite",
  settingsExample: "addressing=virtual or parallel=16",
  protocols: [
    {
      value: "s3",
      label: "S3",
      urlExample: "https://s3.example.com",
      urlHint: "Use HTTPS, because objects are sent decrypted.",
      settings: [
        { name: "access-key", label: "Access key", required: true },
        { name: "secret-key", label: "Secret key", required: true, type: "password" },
        { name: "region", label: "Region", placeholder: "us-east-1" },
        { name: "bandwidth", label: "Bandwidth per second", placeholder: "Optional, such as 50MiB" },
      ],
    },
  ],
};

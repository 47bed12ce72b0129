import { config } from "../api/config";
import { type S3Address, s3Address, testS3Address } from "../api/s3-address";
import { useStore } from "../lib";
import { Button } from "./button";
import { CopyField } from "./copy";
import { Notice } from "./states";

const SET_ADDRESS = (
  <>
    An administrator can give the server its public S3 address with <code class="nowrap">--s3-url</code>.
  </>
);

function Remedy({ result }: { result: S3Address }) {
  const url = config().s3_url;
  if (result === "host-changed") return <>A proxy changes the Host header, so every signature fails. It must pass that header on.</>;
  if (result === "blocked-as-http") return <>A page with https cannot use an address with http. {SET_ADDRESS}</>;
  if (result === "another-service") return <>Something else answers there, perhaps because the ports are mapped. {SET_ADDRESS}</>;
  return (
    <>
      {url.startsWith("https:") && (
        <>
          If the certificate is self-signed,{" "}
          <a href={`${url}/?cairn-address-check`} target="_blank" rel="noreferrer">
            open the address
          </a>{" "}
          and accept the certificate there too.{" "}
        </>
      )}
      A port mapping, a proxy or a firewall may be in the way. {SET_ADDRESS}
    </>
  );
}

/** Show it wherever the S3 address is handed out. It is empty while that address works. */
export function S3AddressNotice() {
  const result = useStore(s3Address);
  if (result === "works" || result === "untested") return null;
  return (
    <Notice
      tone="warning"
      title={
        <>
          This browser cannot use the S3 address <span class="name-wrapped">{config().s3_url}</span>
        </>
      }
      action={
        <Button small icon="refresh" onClick={testS3Address}>
          Test again
        </Button>
      }
    >
      <Remedy result={result} />
    </Notice>
  );
}

export function EndpointField({ label, hint }: { label: string; hint?: string }) {
  return (
    <div class="stack tight">
      <CopyField label={label} value={config().s3_url} hint={hint} />
      <S3AddressNotice />
    </div>
  );
}

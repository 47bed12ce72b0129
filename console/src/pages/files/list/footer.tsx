import { formatBytes, formatCount, plural } from "../../../lib";
import { Button, Spinner, toastError } from "../../../ui";
import { Lister } from "./lister";
import { SCANNED_ROWS_MAX, type Scanner } from "./scanner";
import type { FolderSizes } from "./sizes";
import type { Rows } from "./use-rows";

interface FooterProps {
  rows: Rows;
  isSearch: boolean;
  prefix: string;
  sizes: FolderSizes;
  mayUpload?: boolean;
}

function ListerStatus({ lister }: { lister: Lister }) {
  const { count, isComplete } = lister.listing;
  const { isBusy, wantsAll } = lister.state.value;
  return (
    <>
      <span class="files-count">
        {plural(count, "item")}
        {!isComplete && " so far"}
      </span>
      {!isComplete && (
        <Button small onClick={() => lister.listAll(!wantsAll)}>
          {wantsAll ? "Stop listing" : "List all"}
        </Button>
      )}
      {isBusy && <Spinner />}
    </>
  );
}

function scanSummary(scanner: Scanner, isSearch: boolean): string {
  const { phase, entries, examinedCount, isCut } = scanner.state.value;
  const first = `The first ${formatCount(SCANNED_ROWS_MAX)}`;
  const matches = isCut ? `${first} matches` : plural(entries.length, "match", "matches");
  const items = `${isCut ? `${first} of ` : ""}${plural(examinedCount, "item")}`;
  const found = isSearch ? `${matches} among ${plural(examinedCount, "file")}` : items;
  return found + { running: " so far", stopped: ", stopped early", failed: ", incomplete", ended: "" }[phase];
}

function ScannerStatus({ scanner, isSearch }: { scanner: Scanner; isSearch: boolean }) {
  const { phase } = scanner.state.value;
  return (
    <>
      <span class="files-count">{scanSummary(scanner, isSearch)}</span>
      {phase !== "ended" && (
        <Button small onClick={() => void (phase === "running" ? scanner.stop() : scanner.start())}>
          {phase === "running" ? "Stop" : "Start again"}
        </Button>
      )}
      {phase === "running" && <Spinner />}
    </>
  );
}

function TotalSize({ prefix, sizes }: FooterProps) {
  const size = sizes.of(prefix);
  if (!size)
    return (
      <Button small onClick={() => void sizes.calculate(prefix).catch(toastError)}>
        Calculate sizes
      </Button>
    );
  return (
    <>
      <span class="files-total">
        {formatBytes(size.bytes)} in {plural(size.fileCount, "file")}
        {!size.isFinal && " so far"}
      </span>
      {!size.isFinal && (
        <Button small onClick={() => sizes.stop()}>
          Stop calculating
        </Button>
      )}
    </>
  );
}

export function ListFooter(props: FooterProps) {
  const { rows, isSearch, mayUpload } = props;
  const { source } = rows;
  return (
    <div class="files-footer row muted small">
      {source instanceof Lister ? <ListerStatus lister={source} /> : <ScannerStatus scanner={source} isSearch={isSearch} />}
      {!isSearch && <TotalSize {...props} />}
      {mayUpload && <span class="grow right hide-on-phone">Drop files or folders here to upload them.</span>}
    </div>
  );
}

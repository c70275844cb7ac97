// The firmware files that jobs refer to.

import { useState } from "preact/hooks";
import { call, path, withQuery } from "../api";
import { Act, Dialog, type Entered } from "../parts/Dialog";
import { List } from "../parts/List";
import { useTenantField } from "../parts/tenantField";
import { seesPayloads } from "../session";
import { bytes, t } from "../texts";
import { JobDialog } from "./JobDialog";
import { DialogButton, DownloadButton, timeText, useRemoval } from "./parts";
import { upload } from "./transfer";
import type { StoredFile } from "./types";

const FILE_BYTES_MAX = 256 * 1024 * 1024;

const fileAt = ({ name, namespace }: StoredFile, action = "") => withQuery(path`files/${name}` + action, { namespace });

/** Closing the dialog cancels the upload. */
function UploadDialog({ done, close }: { done: () => void; close: () => void }) {
  const [file, choose] = useState<File>();
  const [percent, setPercent] = useState<number>();
  const removal = useRemoval();
  const tenantField = useTenantField();
  const start = async ({ name, sha256, replace, namespace }: Entered) => {
    if (!file) return;
    const at = path`files/${`${name}`}`;
    // A browser reads a refusal only after it has sent the whole file.
    if (file.size > FILE_BYTES_MAX) throw new Error(t("file.too_large", { size: bytes(FILE_BYTES_MAX) }));
    if (!replace && await call("GET", withQuery(at, { namespace })).then(() => true, () => false)) throw new Error(t("file.exists"));
    const to = withQuery(at, { sha256: `${sha256}`.trim().toLowerCase(), replace, namespace });
    await upload("PUT", to, file, setPercent, removal).finally(() => setPercent(undefined));
    done();
  };
  return (
    <Dialog title={t("file.upload")} button={t("file.upload")} close={close} act={start} fields={[
      { name: "name", label: "key.name", value: file?.name.replace(/(?:[^\w.\u0080-\u{10ffff}-]|[\p{C}\p{Z}])+/gu, "-").replace(/^\.+/, ""), help: "file.name_help" },
      { name: "sha256", label: <>SHA-256</>, optional: true, help: "file.sha256_help" },
      { name: "replace", label: "file.replace", kind: "check" },
      ...tenantField,
    ]}>
      <label class="field">
        <span>{t("file.label")}</span>
        <input type="file" required onChange={(event) => choose(event.currentTarget.files?.[0])} />
        {percent !== undefined && <progress max={100} value={percent} aria-label={t("drain.progress")} />}
      </label>
    </Dialog>
  );
}

export function Files() {
  const [turn, next] = useState(0);
  const again = () => next((x) => x + 1);
  return (
    <>
      <div class="head">
        <span class="lead">{t("files.lead")}</span>
        <span class="actions"><DialogButton label="file.upload" dialog={(close) => <UploadDialog done={again} close={close} />} /></span>
      </div>
      <List<StoredFile> id={(x) => `${x.namespace} ${x.name}`} of="files" label="files.title" none="files.none" turn={turn} columns={[
        { title: "key.name", kind: "wide", cell: (x) => <><span class="name">{x.name}</span><small class="why">{x.namespace}</small></> },
        { title: "message.size", kind: "number", cell: (x) => bytes(x.size) },
        { title: "file.checksums", minor: true, cell: (x) => <small><code>SHA-256 {x.sha256}{x.sm3 && <><br />SM3 {x.sm3}</>}</code></small> },
        { title: "device.created", kind: "number", cell: (x) => timeText(x.created_at) },
        { title: "", kind: "act", cell: (x) => (
          <>
            <DialogButton label="job.add" quiet dialog={(close) => <JobDialog file={x.name} owner={x.namespace} close={close} />} />
            {seesPayloads() && <DownloadButton label="file.download" quiet from={fileAt(x, "/download")} name={x.name} />}
            <Act label="act.delete" quiet danger title={t("people.delete_ask", { name: x.name })}
              impact={["file delete", { name: x.name, tenant: x.namespace }]} act={() => call("DELETE", fileAt(x))} done={again} />
          </>
        ) },
      ]} />
    </>
  );
}

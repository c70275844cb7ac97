// Splits the only shard, after a preview of what this changes.

import { useState } from "preact/hooks";
import { call } from "../api";
import { Dialog, STAY_OPEN, type Entered, type Field } from "../parts/Dialog";
import { serverText } from "../messages";
import type { Reply } from "../replies";
import { mayChange } from "../session";
import { bytes, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { POLL_MS } from "./useCluster";

type Preview = Reply<"POST /cluster/split/preview">;

const FIELDS: Field[] = [
  { name: "shards", label: "split.count", kind: "number", value: "16" },
  { name: "keys", label: "split.keys", kind: "area", rows: 3, optional: true, placeholder: "cmd/+", help: "split.keys_help" },
];

function SplitDialog({ clustered, close }: { clustered: boolean; close: () => void }) {
  const [preview, setPreview] = useState<Preview>();
  const check = async (entered: Entered) => {
    const request = { shards: Number(entered.shards), topic_keys: `${entered.keys}`.split(/\s+/).filter(Boolean) };
    setPreview(await call<Preview>("POST", "cluster/split/preview", request));
    return STAY_OPEN;
  };
  if (!preview)
    return <Dialog title={t("split.start")} button={t("split.preview")} fields={FIELDS} act={check} close={close} />;
  const { shards, topic_keys: keys } = preview;
  return (
    <Dialog title={t("split.ask", { n: shards })} danger button={t("split.start")} close={close}
      act={() => call("POST", "cluster/split", { shards, topic_keys: keys, confirm: true })}>
      <p>{t("split.effect", { size: bytes(preview.needed_bytes), seconds: preview.pause_seconds })}</p>
      <p>{t("split.affected", { ...preview.affected })}</p>
      <p>{keys.length > 0 ? t("split.loses_keys", { keys: keys.join(" ") }) : t("split.loses")}</p>
      <ul>
        <li>{t("split.loses_pipelined")}</li>
        <li>{t("split.loses_groups")}</li>
        {clustered && <li>{t("split.loses_late")}</li>}
      </ul>
      <p>{t("split.changes")}</p>
      <ul>{preview.changes.map((change) => <li key={change}>{serverText(change)}</li>)}</ul>
    </Dialog>
  );
}

export function Split({ clustered }: { clustered: boolean }) {
  const { value, again } = useAnswer<Reply<"GET /cluster/split">>("cluster/split", POLL_MS);
  const [open, show] = useState(false);
  if (!value) return null;
  const { state, shards: n, topic_keys: keys, waiting_for: late } = value;
  const runs = state === "waiting" || state === "dividing";
  return (
    <section>
      <div class="head">
        <h2>{t("split.title")}</h2>
        {state === "unsplit" && mayChange() && (
          <span class="actions"><button type="button" onClick={() => show(true)}>{t("split.start")}</button></span>
        )}
      </div>
      <p class={runs ? "notice" : ""} role="status">
        {state === "unsplit" ? t("split.one") : t(runs ? "split.running" : "split.several", { n })}
        {late.length > 0 && ` ${t("split.waiting", { nodes: late.join(", ") })}`}
        {keys.length > 0 && ` ${t("split.with_keys", { keys: keys.join(" ") })}`}
      </p>
      {open && <SplitDialog clustered={clustered} close={() => { show(false); again(); }} />}
    </section>
  );
}

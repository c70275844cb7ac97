// The commands with a receipt that were sent to one device, the newest first.

import { withQuery } from "../api";
import { State, type Tone } from "../parts/Notice";
import type { RowOf } from "../replies";
import { known, t } from "../texts";
import { CursorList } from "./CursorList";
import { timeText } from "./parts";

type Receipt = RowOf<"GET /receipts">;

const tones: Record<string, Tone> = { acknowledged: "good", expired: "bad", discarded: "bad" };

export const receiptReason = (reason?: string): string => (reason ? known(`receipt_reason.${reason}`) ?? reason : "");

export function Receipts({ device }: { device: string }) {
  return (
    <CursorList<Receipt> of={withQuery("receipts", { clientid: device })} id={(x) => x.id} label="receipts.title"
      none="receipts.none" every={3_000} columns={[
        { title: "receipt.sent", cell: (x) => timeText(x.created_at) },
        { title: "message.topic", kind: "wide", cell: (x) => (
          x.hidden ? <span class="why">{t("timeline.detail.hidden.true")}</span> : <span class="name">{x.topic}</span>) },
        { title: "client.state", cell: (x) => <State of={x.state} tone={tones[x.state] ?? "calm"} /> },
        { title: "node.reason", cell: (x) => <span class="why">{receiptReason(x.reason)}</span> },
        { title: "receipt.finished", cell: (x) => timeText(x.finished_at) },
        { title: "receipt.sender", cell: (x) => <span class="name">{x.sender}</span> },
        { title: "receipt.id", minor: true, cell: (x) => <code>{x.id}</code> },
      ]} />
  );
}

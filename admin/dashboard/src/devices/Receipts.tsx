// The commands with a receipt that were sent to one device, the newest first.

import { call, withQuery } from "../api";
import { Act, type Entered } from "../parts/Dialog";
import { say, State, type Tone } from "../parts/Notice";
import type { RowOf } from "../replies";
import { known, t } from "../texts";
import { CursorList } from "./CursorList";
import { timeText } from "./parts";

type Receipt = RowOf<"GET /receipts">;

const tones: Record<string, Tone> = { acknowledged: "good", expired: "bad", discarded: "bad" };

export const receiptReason = (reason?: string): string => (reason ? known(`receipt_reason.${reason}`) ?? reason : "");

export function SendCommand({ device }: { device: string }) {
  const send = ({ topic, payload, expiry }: Entered) => call("POST", "publish", {
    topic, payload, qos: 1, receipt_for: device,
    properties: expiry ? { message_expiry_interval: Number(expiry) } : undefined });
  return (
    <Act label="receipt.send" text={t("receipt.send_help")} act={send} done={() => say(t("tool.published"))} fields={[
      { name: "topic", label: "message.topic", placeholder: `devices/${device}/commands` },
      { name: "payload", label: "message.payload", kind: "area", optional: true },
      { name: "expiry", label: "receipt.expiry", kind: "number", optional: true }]} />
  );
}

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

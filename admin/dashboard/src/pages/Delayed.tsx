// The messages that wait for their time.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { Act } from "../parts/Dialog";
import { List } from "../parts/List";
import { PayloadOnRequest } from "../parts/Payload";
import type { RowOf } from "../replies";
import { seesPayloads } from "../session";
import { clock, duration, t } from "../texts";

type Message = RowOf<"GET /mqtt/delayed/messages">;

const messageAt = ({ node, msgid }: Message) => path`mqtt/delayed/messages/${node}/${msgid}`;

export function Delayed() {
  const [turn, next] = useState(0);
  return (
    <>
      <p class="lead">{t("delayed.lead")}</p>
      <List<Message> id={(x) => x.msgid} of="mqtt/delayed/messages" label="delayed.title" none="delayed.none" turn={turn} columns={[
        { title: "message.topic", kind: "wide", cell: (x) => <code>{x.topic}</code> },
        seesPayloads() && { title: "message.payload", kind: "wide", cell: (x) => <PayloadOnRequest from={messageAt(x)} /> },
        { title: "message.qos", kind: "number", minor: true, cell: (x) => x.qos },
        { title: "delayed.received", kind: "number", minor: true, cell: (x) => clock(Date.parse(x.publish_at)) },
        { title: "delayed.due", kind: "number", cell: (x) => clock(Date.parse(x.expected_at)) },
        { title: "delayed.left", kind: "number", cell: (x) => duration(x.delayed_remaining) },
        { title: "", kind: "act", cell: (x) => (
          <Act label="act.delete" quiet danger impact="one" title={t("delayed.delete_ask", { topic: x.topic })}
            act={() => call("DELETE", messageAt(x))} done={() => next((n) => n + 1)} />
        ) },
      ]} />
    </>
  );
}

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { Act } from "../parts/Dialog";
import { List } from "../parts/List";
import { PayloadOnRequest } from "../parts/Payload";
import { route } from "../route";
import { seesPayloads } from "../session";
import { bytes, clock, moment, t } from "../texts";
import type { RetainedMessage } from "../types";

export function Retained() {
  const [turn, next] = useState(0);
  const filter = route.use().query.topic;
  return (
    <List<RetainedMessage> id={(x) => x.topic} of="mqtt/retainer/messages" label="retained.title" none="retained.none" turn={turn}
      actions={filter && (
        <Act label="retained.clean" danger title={t("retained.clean_ask", { filter })}
          impact={["retained clean", { filter }]} act={() => call("DELETE", path`mqtt/retainer/message/${filter}`)} done={() => next((n) => n + 1)} />
      )}
      filters={[{ name: "topic", label: "retained.filter" }]} columns={[
        { title: "message.topic", kind: "wide", cell: (x) => <code>{x.topic}</code> },
        seesPayloads() && { title: "message.payload", kind: "wide", cell: (x) => (
          <PayloadOnRequest from={path`mqtt/retainer/message/${x.topic}`} version={`${x.publish_at} ${x.payload_size}`} />) },
        { title: "message.qos", kind: "number", minor: true, cell: (x) => x.qos },
        { title: "message.size", kind: "number", minor: true, cell: (x) => (x.payload_size === undefined ? "" : bytes(x.payload_size)) },
        { title: "message.at", minor: true, cell: (x) => {
          const at = moment(x.publish_at);
          return at === undefined ? "" : clock(at);
        } },
        { title: "", kind: "act", cell: (x) => (
          <Act label="act.delete" quiet danger title={t("retained.delete_ask", { topic: x.topic })}
            impact={["retained delete", { topic: x.topic }]} act={() => call("DELETE", path`mqtt/retainer/message/${x.topic}`)} done={() => next((n) => n + 1)} />
        ) },
      ]} />
  );
}

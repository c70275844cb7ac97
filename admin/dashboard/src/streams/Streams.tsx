// The list of streams, and one stream with its messages.

import { useState } from "preact/hooks";
import { call, withQuery } from "../api";
import { DialogButton, timeText } from "../devices/parts";
import { Act, changesIn, Dialog, type Entered, type Field } from "../parts/Dialog";
import { List } from "../parts/List";
import { Empty, Failure } from "../parts/Notice";
import { Facts } from "../parts/Table";
import { useTenantField } from "../parts/tenantField";
import { go, link, route } from "../route";
import { ownTenant, seesPayloads } from "../session";
import { bytes, count, durationText, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { streamAt, streamId, type Stream } from "./messages";
import { Readings } from "./Readings";

const limitFields = (of?: Stream): Field[] => [
  { name: "retention", label: "stream.retention", value: of?.data_retention_period ?? "7d", help: "stream.retention_help" },
  { name: "size", label: "stream.limit", value: of?.limits.max_shard_message_bytes, optional: !of, help: "stream.limit_help" },
];

const limitsOf = ({ retention, size }: Partial<Entered>): object => (
  { data_retention_period: retention, limits: size ? { max_shard_message_bytes: size } : undefined });

const sizeText = (x: Stream): string =>
  x.max_bytes === 0 ? bytes(x.bytes) : `${bytes(x.bytes)} / ${bytes(x.max_bytes)}`;

function NewStream({ done, close }: { done: () => void; close: () => void }) {
  const tenantField = useTenantField();
  const create = async (entered: Entered) => {
    await call("POST", withQuery("streams", { namespace: entered.namespace }),
      { name: entered.name, topic_filter: entered.topic_filter, ...limitsOf(entered) });
    done();
  };
  return (
    <Dialog title={t("stream.add")} button={t("act.add")} close={close} act={create} fields={[
      { name: "name", label: "key.name" },
      { name: "topic_filter", label: "stream.filter", placeholder: "readings/#", help: "stream.filter_help" },
      ...limitFields(), ...tenantField,
    ]} />
  );
}

function StreamList() {
  const [turn, next] = useState(0);
  return (
    <>
      <div class="head">
        <span class="lead">{t("streams.lead")} {ownTenant() && t("streams.hidden")}</span>
        <span class="actions">
          <DialogButton label="stream.add" dialog={(close) => <NewStream done={() => next((x) => x + 1)} close={close} />} />
        </span>
      </div>
      <List<Stream> id={streamId} of="streams" label="streams.title" none="streams.none" turn={turn} columns={[
        { title: "key.name", kind: "wide", cell: (x) => (
          <>
            <a class="name" href={link("streams", x.name, { namespace: x.namespace })}>{x.name}</a>
            <small class="why">{x.namespace}</small>
          </>
        ) },
        { title: "stream.filter", cell: (x) => <code>{x.topic_filter}</code> },
        { title: "stream.retention", kind: "number",
          cell: (x) => durationText(x.data_retention_period) },
        { title: "resource.messages", kind: "number", cell: (x) => count(x.messages) },
        { title: "message.size", kind: "number", cell: sizeText },
        { title: "stream.oldest", kind: "number", minor: true, cell: (x) => timeText(x.oldest_at) },
      ]} />
    </>
  );
}

function StreamPage({ name, namespace }: { name: string; namespace: string }) {
  const at = streamAt({ name, namespace });
  const { value: stream, error, again } = useAnswer<Stream>(at, 5_000);
  return (
    <>
      <div class="head">
        <h2 class="name">{name}</h2>
        {stream && (
          <span class="actions">
            <DialogButton label="act.edit" dialog={(close) => (
              <Dialog title={name} button={t("act.keep")} fields={limitFields(stream)} close={close}
                impact={["stream set", { name, tenant: namespace }]}
                act={(entered) => call("PUT", at, limitsOf(changesIn(entered, limitFields(stream)))).then(again)}>
                <p>{t("stream.change_help")}</p>
              </Dialog>
            )} />
            <Act label="act.delete" danger title={t("people.delete_ask", { name })} text={t("stream.delete_help")}
              impact={["stream delete", { name, tenant: namespace }]} act={() => call("DELETE", at)} done={() => go(link("streams"))} />
          </span>
        )}
      </div>
      {error && <Failure error={error} again={again} />}
      {!stream && !error && <Empty>{t("wait")}</Empty>}
      {stream && (
        <>
          <Facts of={[
            ["stream.filter", <code>{stream.topic_filter}</code>],
            ["tenant.name", stream.namespace],
            ["stream.retention", durationText(stream.data_retention_period)],
            ["resource.messages", count(stream.messages)],
            ["message.size", sizeText(stream)],
            ["stream.oldest", timeText(stream.oldest_at)],
            ["stream.subscribe", <code>$stream/{name}</code>],
          ]} />
          {seesPayloads() ? <Readings streams={[stream]} /> : <Empty>{t("readings.hidden")}</Empty>}
        </>
      )}
    </>
  );
}

export function Streams() {
  const { subject, query } = route.use();
  return subject ? <StreamPage name={subject} namespace={query.namespace ?? ""} /> : <StreamList />;
}

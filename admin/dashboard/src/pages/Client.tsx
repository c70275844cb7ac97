// One client: its session, what it subscribed to, what waits for it, what it does.

import { call, CallError, path, withQuery, type Page } from "../api";
import { serverText } from "../messages";
import { Act } from "../parts/Dialog";
import { Badge, Empty, Failure, say, State } from "../parts/Notice";
import { Payload } from "../parts/Payload";
import { Facts, pairLines, Table } from "../parts/Table";
import type { Reply, RowOf } from "../replies";
import { banFields, banOf, banReason } from "./Bans";
import { Trace } from "./Trace";
import { denialText } from "./Troubles";
import { mayOpen } from "../rights";
import { ownTenant, seesPayloads } from "../session";
import { go, link, refine, route } from "../route";
import { bytes, clock, duration, known, moment, t, type TextKey } from "../texts";
import type { Ban, Client, Subscription } from "../types";
import { useAnswer } from "../useAnswer";

const at = (value?: string | null) => {
  const when = moment(value);
  return when === undefined ? undefined : clock(when);
};
const versions: Record<number, string> = { 3: "MQTT 3.1", 4: "MQTT 3.1.1", 5: "MQTT 5.0" };

/** The back ends keep their IDs, which the page of authenticators lists. */
const authenticatorText = (name: string) => known(`authenticator.${name}`) ?? name;

/** The client ID of a registered device is its name, so the answer links to its page. */
function acceptedBy({ clientid, authenticator, authentication_reason: why }: Client) {
  if (authenticator !== "device_registry")
    return authenticator ? `${authenticatorText(authenticator)} (${serverText(why)})` : serverText(why);
  const credential = known(`credential.type.${why === "signature" ? "signed" : why}`) ?? why ?? "";
  return <a href={link("device", clientid)}>{t("client.registered", { credential })}</a>;
}

function Session({ of: x }: { of: Client }) {
  const messages = (n = 0) => t("unit.messages", { n });
  const queued = `${x.mqueue_len_is_least ? "≥ " : ""}${messages(x.mqueue_len)}`;
  return (
    <Facts of={[
      ["client.user", x.username],
      ["tenant.name", x.namespace],
      ["client.accepted_by", acceptedBy(x)],
      ["client.login_expires", at(x.auth_expire_at ?? undefined)],
      ["client.attributes", pairLines(Object.entries(x.client_attrs ?? {}).filter(([, v]) => v))],
      ["client.address", x.ip_address && `${x.ip_address}${x.port ? `:${x.port}` : ""}`],
      ["client.node", x.node],
      ["client.listener", x.listener],
      ["client.protocol", x.proto_ver && (versions[x.proto_ver] ?? `${x.proto_ver}`)],
      ["client.deviations", pairLines(Object.entries((x.deviations ?? {}) as Record<string, number>))],
      ["client.tls", x.tls_version],
      ["client.certificate", x.cert_common_name],
      ["client.connected_at", x.connected ? at(x.connected_at) : undefined],
      ["client.disconnected_at", x.connected ? undefined : at(x.disconnected_at)],
      ["client.created_at", at(x.created_at)],
      ["client.keepalive", x.connected && x.keepalive !== undefined ? duration(x.keepalive) : undefined],
      ["client.expiry", x.expiry_interval === undefined ? undefined
        : x.expiry_interval === 0 ? t("client.expiry_none")
          : x.expiry_interval >= 4_294_967_293 ? t("client.expiry_never") : duration(x.expiry_interval)],
      ["client.expires_in", x.connected || x.expires_in == null ? undefined : duration(x.expires_in)],
      ["client.mountpoint", x.mountpoint],
      ["client.queued", (x.mqueue_len ?? 0) >= 100 ? <Badge tone="warn">{queued}</Badge> : queued],
      ["client.shared_backlog", x.shared_backlog ? messages(x.shared_backlog) : undefined],
      ["client.blocked", x.blocked_ms ? <Badge tone="warn">{duration(x.blocked_ms / 1000)}</Badge> : undefined],
      ["client.in_flight", messages(x.inflight_cnt)],
      ["client.received", x.recv_msg === undefined ? undefined : `${messages(x.recv_msg)} · ${bytes(x.recv_oct ?? 0)}`],
      ["client.sent", x.send_msg === undefined ? undefined : `${messages(x.send_msg)} · ${bytes(x.send_oct ?? 0)}`],
    ]} />
  );
}

function Subscriptions({ id }: { id: string }) {
  const { value, error, again } = useAnswer<Subscription[]>(path`clients/${id}/subscriptions`, 5_000);
  return (
    <>
      {error && <Failure error={error} again={again} />}
      {value?.length === 0 && <Empty>{t("subscriptions.none")}</Empty>}
      {value && value.length > 0 && <Table<Subscription> id={(x) => x.topic} label="client.subscriptions" rows={value} columns={[
        { title: "subscription.filter", kind: "wide", cell: (x) => <code>{x.topic}</code> },
        { title: "message.qos", kind: "number", cell: (x) => x.qos },
        { title: "subscription.options", minor: true, cell: (x) => [
          x.nl ? "No Local" : "", x.rap ? "Retain As Published" : ""].filter(Boolean).join(", ") },
        { title: "", kind: "act", cell: (x) => (
          <Act label="subscription.end" quiet title={t("subscription.end_ask", { topic: x.topic })} done={again}
            act={() => call("POST", path`clients/${id}/unsubscribe`, { topic: x.topic })} />
        ) },
      ]} />}
      <p class="below"><Act label="subscription.add" done={again} fields={[
        { name: "topic", label: "subscription.filter" },
        { name: "qos", label: "message.qos", options: [["0", "0"], ["1", "1"], ["2", "2"]], value: "1" },
      ]} act={({ topic, qos }) => call("POST", path`clients/${id}/subscribe`, { topic, qos: Number(qos) })} /></p>
    </>
  );
}

const MESSAGES_MAX = 100;
const PAYLOAD_BYTES_MAX = 4_096;

function Messages({ id, kind }: { id: string; kind: "mqueue_messages" | "inflight_messages" }) {
  const { value, error, again } = useAnswer<Reply<"GET /clients/{clientid}/mqueue_messages">>(
    `${path`clients/${id}/`}${kind}?limit=${MESSAGES_MAX}${seesPayloads() ? `&payload=base64&max_payload_bytes=${PAYLOAD_BYTES_MAX}` : ""}`, 5_000);
  return (
    <>
      {error && <Failure error={error} again={again} />}
      {value?.data.length === 0 && <Empty>{t("message.none")}</Empty>}
      {value && value.data.length > 0 && <Table<RowOf<"GET /clients/{clientid}/mqueue_messages">> id={(x) => x.msgid} label="client.queued" rows={value.data} columns={[
        { title: "message.topic", cell: (x) => <code>{x.topic}</code> },
        seesPayloads() && { title: "message.payload", kind: "wide", cell: (x) => <Payload of={x.payload} limit={PAYLOAD_BYTES_MAX} /> },
        { title: "message.qos", kind: "number", cell: (x) => x.qos },
        { title: "message.at", cell: (x) => clock(x.publish_at) },
      ]} />}
      {value?.data.length === MESSAGES_MAX && <p class="count">{t("message.first", { n: MESSAGES_MAX })}</p>}
    </>
  );
}

/** Whether it may come at all: the first question when a device does not. */
function Banned({ of: x, done }: { of: Ban; done: () => void }) {
  const until = x.until === "infinity" ? undefined : moment(x.until);
  return (
    <p class="notice" role="status">
      <span>{until === undefined ? t("client.ban_for_ever") : t("client.ban_until", { until: clock(until) })} {x.reason && `(${banReason(x)})`}</span>
      <Act label="ban.lift" title={t("ban.lift_ask", { who: x.who })} done={done}
        act={() => call("DELETE", path`banned/${x.as}/${x.who}`)} />
    </p>
  );
}

/** Why the client's recent logins were refused. */
function Refusals({ id }: { id: string }) {
  const { value } = useAnswer<Reply<"GET /clients/{clientid}/refusals">>(path`clients/${id}/refusals`, 5_000);
  return (
    <>
      {value?.data.map((x) => (
        <p class="notice" role="status" key={x.node}>
          {t("client.refused", { at: at(x.refused_at) ?? "",
            by: x.authenticator ? authenticatorText(x.authenticator) : t("client.by_node", { node: x.node }), why: serverText(x.reason) })}
          {" "}({[x.username, x.peername].filter(Boolean).join(" · ")})
        </p>
      ))}
    </>
  );
}

/** What the ACL has denied the client of late. */
function Denials({ id }: { id: string }) {
  const { value } = useAnswer<Reply<"GET /clients/{clientid}/denials">>(path`clients/${id}/denials`, 5_000);
  return (
    <>
      {value?.data.map((x) => (
        <p class="notice" role="status" key={x.node}>
          {denialText(x)} {t("client.denied", { n: x.count, at: at(x.refused_at) ?? "", node: x.node })}
        </p>
      ))}
    </>
  );
}

/** Of clients that are connected, away and not known. */
const tabs: [tab: string, title: TextKey, at: string][] = [
  ["", "client.subscriptions", "connected away"], ["queue", "client.queued", "connected away"],
  ["flight", "client.in_flight", "connected"], ["trace", "trace.title", "connected away gone"]];

export function ClientPage() {
  const { subject: id, query } = route.use();
  const { value, error, again } = useAnswer<Client>(path`clients/${id}`, 5_000);
  const bans = useAnswer<Page<Ban>>(ownTenant() ? undefined : withQuery("banned", { clientid: id }), 5_000);
  const gone = error instanceof CallError && error.code === "CLIENTID_NOT_FOUND";
  const x = gone ? undefined : value;
  const at = gone ? "gone" : x?.connected === false ? "away" : "connected";
  const shown = tabs.filter(([name, , there]) => there.includes(at) && (name !== "trace" || (mayOpen("traces") && mayOpen("nodes"))));
  const tab = shown.some(([name]) => name === query.tab) ? query.tab : shown[0]?.[0];
  const changed = () => {
    again();
    bans.again();
  };
  return (
    <>
      <div class="head">
        <h1><a href={link("clients")}>{t("clients.title")}</a> <span class="name">{id}</span></h1>
        {x && <State of={x.connected ? "connected" : "disconnected"} tone={x.connected ? "good" : "calm"} />}
        <span class="actions">
          {x?.connected && <Act label="client.disconnect" title={t("client.disconnect_ask", { id })} text={t("client.disconnect_help")}
            impact={["clients disconnect", { id }]} act={() => call("POST", path`clients/${id}/disconnect`)} done={again} />}
          {x && <Act label="client.kick" danger title={t("client.kick_ask", { id })} text={t("client.kick_help")}
            impact={["clients disconnect", { id, discard: true }]} act={() => call("DELETE", path`clients/${id}`)} done={() => {
              say(t("client.kicked", { id }));
              go(link("clients"));
            }} />}
          {bans.value?.data.length === 0 && <Act label="client.ban" danger title={t("client.ban_ask", { id })} text={t("client.ban_help")}
            fields={banFields.filter(({ name }) => name !== "as" && name !== "who")}
            impact={["ban add", { as: "clientid", who: id }]} act={(entered) => call("POST", "banned", banOf({ ...entered, as: "clientid", who: id }))}
            done={() => {
              say(t("client.banned", { id }));
              changed();
            }} />}
        </span>
      </div>
      {bans.value?.data.map((ban) => <Banned of={ban} done={changed} />)}
      {!ownTenant() && <><Refusals id={id} /><Denials id={id} /></>}
      {gone && <Empty>{t("client.gone")}</Empty>}
      {error && !gone && <Failure error={error} again={again} />}
      {x && <Session of={x} />}
      {(x || gone) && (
        <>
          <div class="tabs" role="tablist">
            {shown.map(([name, title]) => (
              <button type="button" role="tab" aria-selected={tab === name} onClick={() => refine({ tab: name })}>{t(title)}</button>
            ))}
          </div>
          <div role="tabpanel">
            {tab === "" && <Subscriptions id={id} />}
            {tab === "queue" && <Messages key="queue" id={id} kind="mqueue_messages" />}
            {tab === "flight" && <Messages key="flight" id={id} kind="inflight_messages" />}
            {tab === "trace" && <Trace client={id} />}
          </div>
        </>
      )}
    </>
  );
}

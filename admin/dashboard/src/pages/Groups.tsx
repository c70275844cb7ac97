import { useState } from "preact/hooks";
import { call, path, withQuery } from "../api";
import { Act } from "../parts/Dialog";
import { List } from "../parts/List";
import { Amount } from "../parts/Notice";
import { link } from "../route";
import { ownTenant } from "../session";
import { count, duration, t } from "../texts";
import type { Group } from "../types";

const OPEN_MEMBERS_MAX = 5;

function Consumers({ of }: { of: Group }) {
  if (of.consumer_list.length === 0)
    return <>{of.grace_seconds > 0 ? t("group.waits", { time: duration(of.grace_seconds) }) : count(of.consumers)}</>;
  return (
    <details open={of.consumers <= OPEN_MEMBERS_MAX}>
      <summary>{count(of.consumers)}</summary>
      {of.consumer_list.map((x) => (
        <div key={`${x.node} ${x.clientid}`}>
          {/* Consumers over HTTP have no page. */}
          <a class="name" href={x.clientid.startsWith("$http/") ? undefined : link("client", x.clientid)}>{x.clientid}</a>
          <br />
          <small>{t("group.member", { n: count(x.unacknowledged), rate: count(x.rate), node: x.node })}</small>
        </div>
      ))}
      {of.consumers > of.consumer_list.length && <div>{t("home.more", { n: of.consumers - of.consumer_list.length })}</div>}
    </details>
  );
}

export function Groups() {
  const [turn, next] = useState(0);
  const again = () => next((x) => x + 1);
  return (
    <>
      <p class="lead">{t("groups.lead")}</p>
      <List<Group> id={(x) => `${x.group}/${x.topic}`} of="groups" every={3_000} label="groups.title" none="groups.none" turn={turn}
        actions={!ownTenant() && (
          <Act label="group.declare" text={t("group.declare_help")} done={again} fields={[
            { name: "group", label: "group.name", placeholder: "billing" },
            { name: "topic", label: "subscription.filter", placeholder: "cash/+/paid" }]}
          act={({ group, topic }) => call("POST", path`groups/${`${group}`}`, { topic })} />
        )} columns={[
        { title: "group.name", cell: (x) => (
          <><span class="name">{x.group}</span>{x.declared && <small class="why">{t("group.declared")}</small>}</>) },
        { title: "subscription.filter", cell: (x) => <a href={link("topics", "", { topic: `$share/${x.group}/${x.topic}` })}><code>{x.topic}</code></a> },
        { title: "group.backlog", kind: "number", cell: (x) => (
          <Amount of={x.backlog} tone={x.consumers === 0 ? "bad" : "warn"} />) },
        { title: "group.oldest", kind: "number", cell: (x) => (x.backlog > 0 ? duration(x.lag_seconds) : "") },
        { title: "group.rate", kind: "number", cell: (x) => count(x.rate) },
        { title: "group.members", kind: "number", cell: (x) => count(x.members) },
        { title: "group.consumers", kind: "wide", cell: (x) => <Consumers of={x} /> },
        !ownTenant() && { title: "", kind: "act", cell: ({ group, topic, declared }) => declared && (
          <Act label="act.delete" quiet danger title={t("people.delete_ask", { name: `$share/${group}/${topic}` })} text={t("group.delete_help")}
            impact={["groups delete", { name: group, filter: topic }]} act={() => call("DELETE", withQuery(path`groups/${group}`, { topic }))} done={again} />
        ) },
      ]} />
    </>
  );
}

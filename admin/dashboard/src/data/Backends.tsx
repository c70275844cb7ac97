// The chains of authenticators and ACL sources: their order, status and counters.

import { useState } from "preact/hooks";
import { call, path, replace } from "../api";
import { Act } from "../parts/Dialog";
import { Amount, Badge, Empty, Failure, explain, say } from "../parts/Notice";
import { NoMatch } from "../parts/NoMatch";
import { Table } from "../parts/Table";
import type { Narrow, Reply } from "../replies";
import { link } from "../route";
import { mayChange } from "../session";
import { count, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { BackendDialog, linkId, type Chain, type ChainLink } from "./BackendDialog";
import { Status } from "./Status";
import type { Json } from "./types";

type LinkStatus = Narrow<Reply<"GET /authentication/{id}/status">, { metrics: Record<string, number> }>;

const counters = {
  authentication: ["success", "failed", "nomatch", "errors"],
  "authorization/sources": ["allow", "deny", "nomatch", "errors"],
} as const;

const isBuiltIn = (id: string) => id === "file" || id.endsWith("built_in_database");
const addressOf = (x: Json) => `${x.server ?? x.url ?? x.endpoint ?? x.path ?? ""}`;

function Condition({ chain, of: x }: { chain: Chain; of: ChainLink }) {
  const status = useAnswer<LinkStatus>(x.enable ? chain + path`/${linkId(x)}/status` : undefined, 2_000).value;
  if (!x.enable) return <Badge tone="calm">{t("backend.disabled")}</Badge>;
  if (!status) return null;
  // The built-in links report the counters of the whole chain, which would mislead in their row.
  const shown = isBuiltIn(linkId(x)) ? [] : [...counters[chain]];
  return (
    <>
      <Status of={status} />{" "}
      <span class="counted">
        {shown.map((name) => (
          <span data-counter={name}>
            <small>{t(`counter.backend.${name}`)}</small>{" "}
            {name === "errors" ? <Amount of={status.metrics[name] ?? 0} tone="bad" /> : count(status.metrics[name] ?? 0)}
          </span>
        ))}
      </span>
    </>
  );
}

function Buttons({ chain, of: x, above, edit, done }: {
  chain: Chain; of: ChainLink; above?: ChainLink; edit: () => void; done: () => void;
}) {
  if (!mayChange()) return null;
  const id = linkId(x);
  const at = chain + path`/${id}`;
  const move = (position: string) => (chain === "authentication"
    ? call("PUT", at + path`/position/${position}`) : call("POST", `${at}/move`, { position }));
  return (
    <>
      {above && !(above.from_file && x.from_file) && (
        <Act label="backend.up" quiet title={id} text={t("backend.up_help", { id: linkId(above) })}
          act={() => move(`before:${linkId(above)}`)} done={done} />
      )}
      {x.from_file ? <small class="zero">{t("resource.of_file")}</small> : !isBuiltIn(id) && (
        <>
          <button type="button" class="quiet" onClick={edit}>{t("act.edit")}</button>
          <Act label={x.enable ? "act.disable" : "act.enable"} quiet title={id} text={x.enable && t("backend.remove_help")}
            impact={x.enable ? ["backends delete"] : undefined} act={() => replace<Json>(at, (present) => ({ ...present, enable: !x.enable }))} done={done} />
          <Act label="act.delete" quiet danger title={t("resource.delete_ask", { id })} text={t("backend.remove_help")}
            impact={["backends delete"]} act={() => call("DELETE", at)} done={done} />
        </>
      )}
    </>
  );
}

export function Backends({ chain }: { chain: Chain }) {
  const forLogins = chain === "authentication";
  const answer = useAnswer<Reply<`GET /${Chain}`>>(chain, 2_000);
  const [open, show] = useState<{ of?: ChainLink }>();
  const { value, error, again } = answer;
  const all: ChainLink[] | undefined = Array.isArray(value) ? value : value?.sources;
  // SCRAM and certificates have no position in the chain.
  const links = all?.filter((x) => !/^(scram|certificate)/.test(linkId(x)));
  const clearCache = () => call("POST", `${forLogins ? chain : "authorization"}/node_cache/reset`)
    .then(() => say(t("backend.cache_cleared")), (problem: Error) => say(explain(problem)));
  return (
    <>
      <p class="lead">{t(forLogins ? "authenticators.lead" : "acl_sources.lead")}</p>
      {mayChange() && (
        <p class="filters">
          <button type="button" onClick={() => show({})}>{t("backend.add")}</button>
          <button type="button" onClick={clearCache}>{t("backend.clear_cache")}</button>
        </p>
      )}
      {error && <Failure error={error} again={again} />}
      {links ? (
        <Table<ChainLink> id={linkId} rows={links} label={forLogins ? "authenticators.title" : "acl_sources.title"} columns={[
          { title: "resource.type", kind: "wide", cell: (x) => (
            <>
              {linkId(x).endsWith("built_in_database")
                ? <a class="name" href={link(forLogins ? "users" : "rules")}>{linkId(x)}</a> : <span class="name">{linkId(x)}</span>}
              <small class="why">
                {linkId(x).endsWith("built_in_database")
                  ? t(forLogins ? "users.title" : "rules.title") : addressOf(x)}
              </small>
            </>) },
          { title: "resource.state", cell: (x) => <Condition chain={chain} of={x} /> },
          { title: "", kind: "act", cell: (x) => (
            <Buttons chain={chain} of={x} above={links[links.indexOf(x) - 1]} edit={() => show({ of: x })} done={again} />) },
        ]} />
      ) : !error && <Empty>{t("wait")}</Empty>}
      {!forLogins && <NoMatch />}
      {open && <BackendDialog chain={chain} of={open.of} used={links?.map(linkId) ?? []} done={again} close={() => show(undefined)} />}
    </>
  );
}

// Connectors, actions and sources: three lists that are alike.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { ResourceDialog } from "../data/ResourceDialog";
import { Counted, isPaused, Status } from "../data/Status";
import { idOf, type Kind, type Resource } from "../data/types";
import { serverText } from "../messages";
import { Act } from "../parts/Dialog";
import { List } from "../parts/List";
import { link } from "../route";
import { mayChange } from "../session";
import { t } from "../texts";

function Buttons({ kind, of: x, edit, done }: { kind: Kind; of: Resource; edit: () => void; done: () => void }) {
  const id = idOf(x);
  const at = path`${kind}/${id}`;
  return (
    <>
      {!isPaused(x) && x.status !== "connected" && (
        <Act label="act.again" quiet title={id} text={t("resource.again_help")} done={done}
          act={() => call("POST", path`connectors/${`${x.type}:${x.connector ?? x.name}`}/start`)} />
      )}
      {kind === "sources" && x.status === "connected" && x.status_reason && (
        <Act label="sources.reset" quiet title={id} text={t("sources.reset_help")} done={done} act={() => call("PUT", `${at}/metrics/reset`)} />
      )}
      {x.from_file ? <small class="zero">{t("resource.of_file")}</small> : (
        <>
          {mayChange() && <button type="button" class="quiet" onClick={edit}>{t("act.edit")}</button>}
          <Act label={x.enable ? "act.pause" : "act.go_on"} quiet title={id} text={x.enable && t(`${kind}.pause_help`)}
            act={() => call("PUT", `${at}/enable/${!x.enable}`)} done={done} />
          <Act label="act.delete" quiet danger title={t("resource.delete_ask", { id })} impact="one" act={() => call("DELETE", at)} done={done} />
        </>
      )}
    </>
  );
}

export function Resources({ kind }: { kind: Kind }) {
  const [turn, next] = useState(0);
  const [open, show] = useState<{ of?: Resource }>();
  const again = () => next((x) => x + 1);
  return (
    <>
      <p class="lead">{t(`${kind}.lead`)}</p>
      <List<Resource> id={idOf} of={kind} label={`${kind}.title`} none="resource.none" whole turn={turn} every={2_000}
        actions={mayChange() && <button type="button" onClick={() => show({})}>{t(`${kind}.add`)}</button>}
        columns={[
          { title: "setting.name", kind: "wide", cell: (x) => (
            <><span class="name">{kind === "sources" && "$bridges/"}{idOf(x)}</span><small class="why">{x.description}</small></>) },
          kind !== "connectors" && { title: "resource.connector", minor: true, cell: (x) => <a href={link("connectors")}>{x.connector}</a> },
          { title: "resource.state", cell: (x) => (
            <><Status of={x} />{x.warnings?.map((text) => <small class="why warning">{serverText(text)}</small>)}</>) },
          kind !== "connectors" && { title: "resource.messages", cell: (x) => <Counted kind={kind} id={idOf(x)} /> },
          { title: "resource.used_by", minor: true, cell: (x) => (kind === "connectors"
            ? (["actions", "sources"] as const).flatMap((page) => (x[page] ?? []).map((name) => <><a class="name" href={link(page)}>{name}</a> </>))
            : x.rules?.map((id) => <><a class="name" href={link("data-rule", id)}>{id}</a> </>)) },
          { title: "", kind: "act", cell: (x) => <Buttons kind={kind} of={x} edit={() => show({ of: x })} done={again} /> },
        ]} />
      {open && <ResourceDialog kind={kind} of={open.of} done={again} close={() => show(undefined)} />}
    </>
  );
}

// Where the output of a rule goes.

import { useState } from "preact/hooks";
import { Choice, Dialog } from "../parts/Dialog";
import { Empty } from "../parts/Notice";
import { Table } from "../parts/Table";
import { link } from "../route";
import { known, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { ResourceDialog } from "./ResourceDialog";
import { readSettings, SettingFields } from "./SettingFields";
import { Counted, Status } from "./Status";
import { idOf, type Json, type Resource, type RuleAction, type Setting } from "./types";

/** The server's defaults read fields that few statements select. */
const firstArguments = { payload: "${.}", qos: 1, retain: false };

function Republish({ args = firstArguments, done, close }: { args?: Json; done: (made: RuleAction) => void; close: () => void }) {
  const settings: Setting[] = [
    { name: "topic", type: "text_template", required: true },
    { name: "payload", type: "text_template", help: t("action.template_help") },
    { name: "qos", type: "any", choices: ["0", "1", "2", "${qos}"] },
    { name: "retain", type: "any", choices: ["false", "true", "${flags.retain}"] }];
  return (
    <Dialog title={t("action.republish")} button={t("act.take")} close={close}
      act={async (_, form) => done({ function: "republish", args: readSettings(form, settings, args) })}>
      <SettingFields settings={settings} of={args} />
    </Dialog>
  );
}

function Add({ unused, add }: { unused: string[]; add: (made: RuleAction) => void }) {
  const [chosen, choose] = useState("new");
  const [open, show] = useState(false);
  const close = () => show(false);
  const begin = () => {
    if (chosen === "new" || chosen === "republish") return show(true);
    add(chosen === "console" ? { function: chosen } : chosen);
    choose("new");
  };
  return (
    <>
      <div class="beside below adding">
        <Choice label="action.further" value={chosen} choose={choose} options={[
          ["new", t("action.new")], ["republish", t("action.republish")], ["console", t("action.console")],
          ...unused.map((id): [string, string] => [id, id])]} />
        <button type="button" onClick={begin}>{t("act.add")}</button>
      </div>
      {open && (chosen === "new" ? <ResourceDialog kind="actions" done={add} close={close} /> : <Republish done={add} close={close} />)}
    </>
  );
}

interface Row {
  action: RuleAction;
  index: number;
  resource?: Resource;
}

/** @param change  missing: they cannot be changed. */
export function RuleActions({ actions, change }: { actions: RuleAction[]; change?: (to: RuleAction[]) => void }) {
  const { value: all, again } = useAnswer<Resource[]>("actions", 2_000);
  const [edited, edit] = useState<Row>();
  const close = () => edit(undefined);
  const rows = actions.map((action, index) => ({ action, index, resource: all?.find((x) => idOf(x) === action) }));
  const editable = ({ action, resource }: Row) => (typeof action === "string" ? resource && !resource.from_file : action.function === "republish");
  return (
    <>
      <h2>{t("actions.title")}</h2>
      {rows.length === 0 ? <Empty>{t("action.none")}</Empty> : <Table<Row> label="actions.title" id={(x) => JSON.stringify(x.action)} rows={rows} columns={[
        { title: "setting.name", kind: "wide", cell: ({ action }) => (typeof action === "string"
          ? <a class="name" href={link("actions")}>{action}</a>
          : <>{known(`action.${action.function}`)} <code>{`${action.args?.topic ?? ""}`}</code></>) },
        { title: "resource.state", cell: (x) => all && typeof x.action === "string" && <Status of={x.resource ?? { status: "not_found" }} /> },
        { title: "resource.messages", cell: (x) => x.resource && <Counted kind="actions" id={idOf(x.resource)} /> },
        { title: "setting.dead_letter_topic", cell: ({ action, resource }) => (
          <code>{typeof action === "string" ? resource?.dead_letter_topic : `${action.args?.dead_letter_topic ?? `$dead/${action.function}`}`}</code>) },
        { title: "", kind: "act", cell: (x) => change && (
          <>
            {editable(x) && <button type="button" class="quiet" onClick={() => edit(x)}>{t("act.edit")}</button>}
            <button type="button" class="quiet danger" onClick={() => change(actions.filter((_, i) => i !== x.index))}>{t("act.remove")}</button>
          </>
        ) },
      ]} />}
      {rows.length > 0 && <p class="help below">{t("action.dead_help")}</p>}
      {change && <Add unused={(all ?? []).map(idOf).filter((id) => !actions.includes(id))} add={(made) => {
        again();
        change([...actions, made]);
      }} />}
      {edited && (typeof edited.action === "string"
        ? <ResourceDialog kind="actions" of={edited.resource} done={again} close={close} />
        : <Republish args={edited.action.args} close={close} done={(made) => change?.(actions.map((x, i) => (i === edited.index ? made : x)))} />)}
    </>
  );
}

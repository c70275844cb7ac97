// The settings in force on a node, by subject, and their changes for all nodes.

import { useState } from "preact/hooks";
import { call, path, withQuery } from "../api";
import { serverText } from "../messages";
import { Act, Choice } from "../parts/Dialog";
import { Filters } from "../parts/List";
import { Empty, Failure } from "../parts/Notice";
import { pairLines, Table } from "../parts/Table";
import { Unsaved } from "../parts/Unsaved";
import { refine, route } from "../route";
import { mayChange } from "../session";
import { t } from "../texts";
import type { Node } from "../types";
import { useAnswer } from "../useAnswer";
import { Effects } from "./Effects";
import { useHelp, written, type Changes, type Declared, type Schema } from "./schema";
import { SectionForm } from "./SectionForm";
import { isChange, type Edit } from "./SettingInput";

/** The sections of each subject, by the first part of their names. Any other belongs to `cluster`. */
const subjects = {
  mqtt: ["mqtt"],
  topics: ["retainer", "delayed", "auto_subscribe", "rewrite", "sys_topics"],
  listeners: ["listeners"],
  access: ["", "auth", "authorization", "flapping_detect"],
  actors: ["actors"],
  storage: ["shards", "durable", "durability", "storage", "backup"],
  cluster: [],
  monitoring: ["overload", "slow_subs", "alarms", "log"],
  devices: ["devices"],
  api: ["http", "https", "api_key", "ctl", "dashboard"],
  changed: [],
};
const subjectNames = Object.keys(subjects) as (keyof typeof subjects)[];

const subjectOf = ({ section }: Declared) =>
  subjectNames.find((x) => subjects[x].some((name) => name === section.split(".")[0])) ?? "cluster";

function ChangedSections({ of, done }: { of: Changes; done: () => void }) {
  // A setting outside the sections has a row of its own, because its section has no name.
  const rows = Object.entries(of.sections).flatMap(([section, change]) => (section !== "" ? [[section, change] as const]
    : Object.entries(change.values).map(([key, value]) => [key, { ...change, values: { [key]: value } }] as const)));
  return rows.length === 0 ? <Empty>{t("settings.unchanged")}</Empty> : (
    <Table id={([section]) => section} rows={rows} label="settings.subject.changed" columns={[
      { title: "settings.section", cell: ([section]) => <span class="name">{section}</span> },
      { title: "settings.values", kind: "wide", cell: ([, { values }]) => (
        pairLines(Object.entries(values).map(([key, value]) => [key, written(value)])) || t("settings.removed")) },
      { title: "", kind: "act", cell: ([section]) => (
        <Act label="settings.undo" quiet danger title={section} text={t("settings.undo_help")}
          impact={["config reset", { key: section }]}
          act={() => call("POST", path`configs_reset/${section}`)} done={done} />) },
    ]} />
  );
}

export function Settings() {
  const { query } = route.use();
  const source = withQuery("configs_schema", { node: query.node });
  const { value, error, again, replace } = useAnswer<Schema>(source, 10_000);
  const changes = useAnswer<Changes>("configs_changed", 5_000);
  const nodes = useAnswer<Node[]>("nodes").value?.map(({ node }): [string, string] => [node, node]) ?? [];
  const translate = useHelp();
  const [edits, setEdits] = useState<Record<string, Edit | undefined>>({});
  const setEdit = (key: string, edit?: Edit) => setEdits((all) => ({ ...all, [key]: edit }));
  const load = async () => {
    const present = await call<Schema>("GET", source);
    replace(present);
    return present;
  };
  const done = async () => {
    changes.again();
    await load().catch(again);
  };
  const words = (query.key ?? "").toLowerCase().split(/\s+/).filter(Boolean);
  const subject = words.length > 0 ? undefined : subjectNames.find((x) => x === query.subject) ?? "mqtt";
  const matches = (x: Declared) => words.every((word) => `${x.key} ${x.help} ${translate(x.help)}`.toLowerCase().includes(word));
  // An edited setting stays in sight until it is saved, whatever is searched.
  const shown = value?.settings.filter((x) => edits[x.key] || (subject ? subjectOf(x) === subject : matches(x))) ?? [];
  const forms = value?.sections.flatMap(({ name, about }) => {
    const settings = shown.filter((x) => x.section === name);
    return settings.length === 0 ? []
      : [<SectionForm key={name} section={name} about={about} settings={settings}
        edits={edits} setEdit={setEdit} translate={translate} load={load} done={done} />];
  }) ?? [];
  const failure = error ?? changes.error;
  return (
    <>
      <p class="lead">{t(mayChange() ? "settings.lead" : "settings.read_only")}</p>
      {failure && <Failure error={failure} again={done} />}
      {changes.value?.missing?.map(({ node }) => <p class="notice" role="status">{t("settings.node_down", { node })}</p>)}
      {changes.value?.nodes.flatMap(({ node, problems }) => problems.map((problem) => (
        <p class="notice bad">{t("settings.problem", { node, reason: serverText(problem) })}</p>)))}
      <Filters of={[{ name: "key", label: "settings.search" }]}>
        {nodes.length > 1 && <Choice label="settings.node" value={query.node ?? value?.node ?? ""}
          options={nodes} choose={(node) => refine({ ...query, node })} />}
      </Filters>
      <div class="tabs" role="tablist">
        {subjectNames.map((x) => (
          <button type="button" role="tab" aria-selected={x === subject} onClick={() => refine({ ...query, key: "", subject: x })}>
            {t(`settings.subject.${x}`)}
          </button>))}
      </div>
      {Object.values(edits).some(isChange) && <Unsaved />}
      {/* After a failure, the values could be those of the node that was chosen before. */}
      {subject === "changed" ? changes.value && <ChangedSections of={changes.value} done={done} />
        : error && query.node && query.node !== value?.node ? null
        : forms.length === 0 ? !error && <Empty>{t(value ? "filter.none" : "wait")}</Empty>
        : subject === "actors" ? <div class="tuning">{forms}<Effects of={changes.value} /></div> : forms}
    </>
  );
}

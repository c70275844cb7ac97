// Schema validations with their counters, and the schemas that they and the rules use.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { serverText } from "../messages";
import { Act } from "../parts/Dialog";
import { List } from "../parts/List";
import { Amount, Badge, Empty, Failure, State } from "../parts/Notice";
import { Table } from "../parts/Table";
import { link } from "../route";
import { mayChange } from "../session";
import { count, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { SchemaDialog } from "./SchemaDialog";
import type { Counters, Schema, Validation } from "./types";
import { ValidationDialog } from "./ValidationDialog";

const pathOf = (x: Validation) => path`schema_validations/validation/${x.name}`;

function Tally({ of }: { of: Validation }) {
  const counted = useAnswer<Counters>(`${pathOf(of)}/metrics`, 5_000).value;
  if (!counted) return null;
  return (
    <>
      <span class="counted">
        <span data-counter="succeeded"><small>{t("counter.passed")}</small> {count(counted.metrics.succeeded ?? 0)}</span>
        <span data-counter="failed"><small>{t("counter.failed")}</small> <Amount of={counted.metrics.failed ?? 0} tone="bad" /></span>
      </span>
      <small class="why">{serverText(counted.last_failure)}</small>
    </>
  );
}

function ValidationState({ of }: { of: Validation }) {
  if (!of.enable) return <State of="disabled" tone="calm" />;
  if (!of.status_reason) return <State of="running" tone="good" />;
  return (
    <>
      <Badge tone="bad">{t("validation.broken")}</Badge>
      <small class="why">{serverText(of.status_reason)}</small>
    </>
  );
}

function Schemas({ all, again }: { all: Schema[]; again: () => void }) {
  const [open, show] = useState<{ of?: Schema }>();
  return (
    <section>
      <div class="head">
        <h2>{t("schemas.title")}</h2>
        <span class="actions">{mayChange() && <button type="button" onClick={() => show({})}>{t("schema.add")}</button>}</span>
      </div>
      {all.length === 0 ? <Empty>{t("schemas.none")}</Empty> : <Table<Schema> id={(x) => x.name} label="schemas.title" rows={all} columns={[
        { title: "setting.name", kind: "wide", cell: (x) => <><span class="name">{x.name}</span><small class="why">{x.description}</small></> },
        { title: "resource.type", cell: (x) => x.type },
        { title: "resource.used_by", minor: true, cell: (x) => (
          <>{x.validations?.join(" ")} {x.rules.map((id) => <><a href={link("data-rule", id)}>{id}</a> </>)}</>) },
        { title: "", kind: "act", cell: (x) => (x.from_file ? <small class="zero">{t("resource.of_file")}</small> : (
          <>
            {mayChange() && <button type="button" class="quiet" onClick={() => show({ of: x })}>{t("act.edit")}</button>}
            <Act label="act.delete" quiet danger title={t("resource.delete_ask", { id: x.name })}
              impact="one" act={() => call("DELETE", path`schema_registry/${x.name}`)} done={again} />
          </>
        )) },
      ]} />}
      {open && <SchemaDialog of={open.of} done={again} close={() => show(undefined)} />}
    </section>
  );
}

export function Validations() {
  const [turn, next] = useState(0);
  const [open, show] = useState<{ of?: Validation }>();
  const schemas = useAnswer<Schema[]>("schema_registry", 10_000);
  const again = () => {
    next((x) => x + 1);
    schemas.again();
  };
  const actions = { drop: t("validation.drop"), disconnect: t("validation.disconnect"), ignore: t("validation.ignore") };
  return (
    <>
      <p class="lead">{t("validations.lead")}</p>
      <List<Validation> id={(x) => x.name} of="schema_validations" label="validations.title" none="validations.none" whole turn={turn}
        actions={mayChange() && <button type="button" onClick={() => show({})}>{t("validation.add")}</button>}
        columns={[
          { title: "setting.name", kind: "wide", cell: (x) => <><span class="name">{x.name}</span><small class="why">{x.description}</small></> },
          { title: "validation.topics", cell: (x) => <code>{x.topics.join(", ")}</code> },
          { title: "validation.on_failure", minor: true, cell: (x) => actions[x.failure_action] },
          { title: "resource.state", cell: (x) => <ValidationState of={x} /> },
          { title: "resource.messages", cell: (x) => <Tally key={turn} of={x} /> },
          { title: "", kind: "act", cell: (x) => (
            <>
              <Act label="counter.reset" quiet title={x.name} act={() => call("POST", `${pathOf(x)}/metrics/reset`)} done={again} />
              {x.from_file ? <small class="zero">{t("resource.of_file")}</small> : (
                <>
                  {mayChange() && <button type="button" class="quiet" onClick={() => show({ of: x })}>{t("act.edit")}</button>}
                  <Act label={x.enable ? "act.disable" : "act.enable"} quiet title={x.name}
                    act={() => call("POST", `${pathOf(x)}/enable/${!x.enable}`)} done={again} />
                  <Act label="act.delete" quiet danger title={t("resource.delete_ask", { id: x.name })}
                    impact={["validation delete", { name: x.name }]} act={() => call("DELETE", pathOf(x))} done={again} />
                </>
              )}
            </>
          ) },
        ]} />
      {schemas.error && <Failure error={schemas.error} again={schemas.again} />}
      {schemas.value && <Schemas all={schemas.value} again={again} />}
      {open && schemas.value && <ValidationDialog of={open.of} schemas={schemas.value} done={again} close={() => show(undefined)} />}
    </>
  );
}

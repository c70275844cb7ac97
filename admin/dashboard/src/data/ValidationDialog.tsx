// The form of a schema validation, with a row for each check.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { changesIn, Choice, Dialog, type Entered, type Field } from "../parts/Dialog";
import { t } from "../texts";
import type { Schema, Validation } from "./types";

type Check = Validation["checks"][number];

const CHECKS_MAX = 16;
const SQL_EXAMPLE = "SELECT * WHERE payload.temp < 90";

/** The check of a schema, or an SQL check if there is none. */
function checkOf(schema: Schema | undefined): Check {
  if (!schema) return { type: "sql", sql: "" };
  return { type: schema.type, schema: schema.name, ...schema.type === "protobuf" && { message_type: "" } };
}

function CheckRow({ of: check, schemas, change, remove }: {
  of: Check; schemas: Schema[]; change: (next: Check) => void; remove?: () => void;
}) {
  const options: [string, string][] = [
    ...schemas.map((x): [string, string] => [x.name, `${x.name} (${x.type})`]), ["", t("validation.sql")]];
  // A disabled validation may name a schema that does not exist.
  if (check.schema && !schemas.some((x) => x.name === check.schema)) options.unshift([check.schema, check.schema]);
  return (
    <fieldset data-check>
      <Choice label="validation.check" value={check.schema ?? ""} options={options}
        choose={(name) => change(checkOf(schemas.find((x) => x.name === name)))} />
      {check.type === "protobuf" && (
        <label class="field">
          <span>{t("validation.message_type")}</span>
          <input name="message_type" required spellcheck={false} value={check.message_type}
            onInput={(event) => change({ ...check, message_type: event.currentTarget.value })} />
        </label>
      )}
      {check.type === "sql" && (
        <label class="field">
          <span>{t("validation.sql_help")}</span>
          <textarea name="sql" required rows={2} spellcheck={false} placeholder={SQL_EXAMPLE} value={check.sql}
            onInput={(event) => change({ ...check, sql: event.currentTarget.value })} />
        </label>
      )}
      {remove && <button type="button" class="quiet" onClick={remove}>{t("act.remove")}</button>}
    </fieldset>
  );
}

const fieldsOf = (of?: Validation): Field[] => [
  { name: "topics", label: "validation.topics", kind: "area", rows: 2, value: of?.topics.join("\n"),
    placeholder: "readings/#", help: "validation.topics_help" },
  { name: "strategy", label: "validation.strategy", value: of?.strategy ?? "all_pass",
    options: [["all_pass", t("validation.all_pass")], ["any_pass", t("validation.any_pass")]] },
  { name: "failure_action", label: "validation.on_failure", value: of?.failure_action ?? "ignore", help: "validation.on_failure_help",
    options: [["ignore", t("validation.ignore")], ["drop", t("validation.drop")], ["disconnect", t("validation.disconnect")]] },
  { name: "level", label: "validation.log_level", value: of?.log_failure.level ?? "info",
    options: [["none", t("validation.no_log")], ...["debug", "info", "notice", "warning", "error"].map((x): [string, string] => [x, x])] },
  { name: "position", label: "validation.position", kind: "number", optional: true, value: `${of?.position ?? ""}`, help: "validation.position_help" },
  { name: "description", label: "setting.description", optional: true, value: of?.description },
];

const bodyOf = ({ topics, level, position, ...entered }: Partial<Entered>) => ({
  ...entered, log_failure: { level },
  topics: `${topics}`.split("\n").map((x) => x.trim()).filter((x) => x !== ""),
  ...position !== "" && { position: Number(position) },
});

export function ValidationDialog({ of, schemas, done, close }: {
  of?: Validation; schemas: Schema[]; done: () => void; close: () => void;
}) {
  const [checks, setChecks] = useState<Check[]>(of?.checks ?? [checkOf(schemas[0])]);
  const fields = fieldsOf(of);
  const change = async (name: string, entered: Entered) => {
    const present = await call<Validation>("GET", path`schema_validations/validation/${name}`);
    const stored = Object.fromEntries(fieldsOf(present).map((x) => [x.name, x.value]));
    return call("PUT", "schema_validations", {
      ...bodyOf({ ...stored, ...changesIn(entered, fields) }),
      name, enable: present.enable, tags: present.tags, checks: checks === of?.checks ? present.checks : checks });
  };
  const save = (entered: Entered) => (
    of ? change(of.name, entered) : call("POST", "schema_validations", { ...bodyOf(entered), checks })).then(done);
  return (
    <Dialog title={of?.name ?? t("validation.add")} wide button={t("act.keep")} close={close} act={save}
      fields={of ? fields : [{ name: "name", label: "setting.name", placeholder: "readings" }, ...fields]}>
      {checks.map((check, i) => (
        <CheckRow of={check} schemas={schemas} change={(next) => setChecks(checks.map((x, k) => (k === i ? next : x)))}
          remove={checks.length > 1 ? () => setChecks(checks.filter((_, k) => k !== i)) : undefined} />
      ))}
      {checks.length < CHECKS_MAX && (
        <p><button type="button" onClick={() => setChecks([...checks, checkOf(undefined)])}>{t("validation.add_check")}</button></p>
      )}
    </Dialog>
  );
}

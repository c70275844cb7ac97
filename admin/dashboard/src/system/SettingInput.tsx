// The field in which one setting is edited.

import { t } from "../texts";
import type { Declared } from "./schema";

type Entry = Record<string, string>;

/** The columns of the lists of tables, each with its choices. The first choice is the default. */
const tableColumns: Record<string, Record<string, string[]>> = {
  "rewrite.rules": { action: ["publish", "subscribe", "all"], source_topic: [], re: [], dest_topic: [] },
  "auto_subscribe.topics": { topic: [], qos: ["0", "1", "2"], nl: ["0", "1"], rap: ["0", "1"], rh: ["0", "1", "2"] },
  "mqtt.client_attrs_init": { expression: [], set_as_attr: [] },
};

/** What a field holds: the entries of a table, or else text. */
export type Draft = string | Entry[];

/** @param base  what the field held when its edit began */
export interface Edit { draft: Draft; base: Draft }

export const differ = (a?: Draft, b?: Draft) => JSON.stringify(a) !== JSON.stringify(b);
export const isChange = (edit?: Edit): edit is Edit => differ(edit?.draft, edit?.base);

export function draftOf({ type, value }: Declared): Draft {
  if (type === "list of tables") return value as Entry[];
  return Array.isArray(value) ? value.join("\n") : `${value}`;
}

/** The value for the API, which reads numbers and booleans from text. */
export function valueOf({ type }: Declared, draft: Draft): unknown {
  if (typeof draft !== "string" || type === "string") return draft;
  return type === "list of texts" ? draft.split("\n").map((line) => line.trim()).filter(Boolean) : draft.trim();
}

export function choicesOf({ type, choices = [], none }: Declared): string[] {
  const words = type === "boolean" ? ["true", "false"] : choices;
  return words.length > 0 && none ? [none, ...words] : words;
}

function Word({ name, value, choices, change }: { name: string; value: string; choices: string[]; change: (value: string) => void }) {
  const common = { name, value, "aria-label": name };
  return choices.length > 0
    ? <select {...common} onChange={(event) => change(event.currentTarget.value)}>{choices.map((x) => <option value={x}>{x}</option>)}</select>
    : <input {...common} spellcheck={false} autocomplete="off" onInput={(event) => change(event.currentTarget.value)} />;
}

function Entries({ name, entries, change }: { name: string; entries: Entry[]; change: (entries: Entry[]) => void }) {
  const columns = Object.entries(tableColumns[name] ?? {});
  const without = (at: number) => entries.filter((_, i) => i !== at);
  const placed = (entry: Entry, from: number, to: number) => [...without(from).slice(0, to), entry, ...without(from).slice(to)];
  return (
    <ol class="entries">
      {entries.map((entry, i) => (
        <li>
          {columns.map(([column, choices]) => (
            <label>
              <code>{column}</code>
              <Word name={`${name}.${i + 1}.${column}`} value={entry[column] ?? choices[0] ?? ""} choices={choices}
                change={(value) => change(placed({ ...entry, [column]: value }, i, i))} />
            </label>))}
          <button type="button" class="quiet" disabled={i === 0} onClick={() => change(placed(entry, i, i - 1))}>{t("rule.up")}</button>
          <button type="button" class="quiet danger" onClick={() => change(without(i))}>{t("act.remove")}</button>
        </li>))}
      <li>
        <button type="button" onClick={() => change([...entries, Object.fromEntries(columns.map(([column, [first = ""]]) => [column, first]))])}>
          {t("settings.add_entry")}
        </button>
      </li>
    </ol>
  );
}

export function SettingInput({ of, draft, change }: { of: Declared; draft: Draft; change: (draft: Draft) => void }) {
  if (typeof draft !== "string") return <Entries name={of.key} entries={draft} change={change} />;
  if (of.type !== "list of texts") return <Word name={of.key} value={draft} choices={choicesOf(of)} change={change} />;
  return (
    <textarea name={of.key} aria-label={of.key} value={draft} rows={3} spellcheck={false} placeholder={t("form.lines")}
      onInput={(event) => change(event.currentTarget.value)} />
  );
}

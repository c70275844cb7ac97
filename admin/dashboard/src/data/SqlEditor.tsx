// The statement of a rule, which the server checks while it is typed.

import { useEffect, useRef, useState } from "preact/hooks";
import { call } from "../api";
import { serverText } from "../messages";
import { explain } from "../parts/Notice";
import type { Reply } from "../replies";
import { t } from "../texts";
import type { Draft } from "./types";

export type Checked = Reply<"POST /rule_check"> & { mistake?: string };

/** `from` is that of the last statement without a mistake. */
export function useChecked({ id, sql, actions }: Draft, saved: Checked | undefined, asks: boolean): Checked {
  const [checked, tell] = useState<Checked>(saved ?? { from: [], warnings: [] });
  useEffect(() => {
    if (!asks) return;
    const stop = new AbortController();
    const timer = setTimeout(() => call<Checked>("POST", "rule_check", { id: id || undefined, sql, actions }, stop.signal).then(tell, (problem: Error) => {
      if (!stop.signal.aborted) tell(({ from }) => ({ from, warnings: [], mistake: explain(problem) }));
    }), 400);
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [id, sql, JSON.stringify(actions)]);
  return checked;
}

/** The text before the place that a message names; its columns count characters. */
function before(sql: string, message: string): string | undefined {
  const [, line, column] = /(?:line|第) (\d+)(?:, column| 行第) (\d+)/.exec(message) ?? [];
  if (!line) return undefined;
  const lines = sql.split("\n").slice(0, Number(line));
  const last = [...lines.pop() ?? ""].slice(0, Number(column) - 1).join("");
  return [...lines, last].join("\n");
}

export function SqlEditor({ sql, checked, fixed, change }: {
  sql: string; checked: Checked; fixed: boolean; change: (sql: string) => void;
}) {
  const area = useRef<HTMLTextAreaElement>(null);
  const select = (at: number) => {
    area.current?.focus();
    area.current?.setSelectionRange(at, at + sql.slice(at).search(/\s|$/));
  };
  const remark = (text: string, tone: string) => {
    const at = before(sql, text)?.length;
    return (
      <p class={`notice ${tone}`}>
        <span>{text}</span>
        {at !== undefined && <button type="button" onClick={() => select(at)}>{t("sql.show")}</button>}
      </p>
    );
  };
  return (
    <>
      <label class="field">
        <span>{t("setting.sql")}</span>
        <textarea ref={area} name="sql" rows={9} spellcheck={false} autocapitalize="off" value={sql} readOnly={fixed}
          aria-invalid={checked.mistake !== undefined} onInput={(event) => change(event.currentTarget.value)} />
      </label>
      <div role="status">
        {checked.mistake && remark(checked.mistake, "bad")}
        {checked.warnings.map((text) => remark(serverText(text), ""))}
      </div>
    </>
  );
}

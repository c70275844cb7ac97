// The button that saves a whole list, with its progress and its outcome.

import { useEffect, useRef, useState } from "preact/hooks";
import type { Query } from "../api";
import { collect, Sheet, type Export } from "../csv";
import { t } from "../texts";
import { explain } from "./Notice";

export function SaveList<Row>({ of, asked, id }: { of: Export<Row>; asked: Query; id: (row: Row) => string }) {
  const [state, show] = useState<{ rows: number; isRunning: boolean; gap?: string }>();
  const stop = useRef<AbortController | undefined>(undefined);
  // Leaving the page ends the export, and saves what it has as incomplete.
  useEffect(() => () => stop.current?.abort(), []);
  const start = async () => {
    const sheet = new Sheet();
    const { signal } = stop.current = new AbortController();
    const progress = () => show({ rows: sheet.rows, isRunning: true });
    progress();
    const gap = await collect(of, asked, id, sheet, signal, progress)
      .catch((problem: Error) => (signal.aborted ? t("export.stopped") : explain(problem)));
    if (sheet.rows > 0) sheet.save(of.name, gap === "");
    show({ rows: sheet.rows, isRunning: false, gap });
  };
  return (
    <>
      <p class="count" role="status">
        {state?.isRunning
          ? <button type="button" class="quiet" onClick={() => stop.current?.abort()}>{t("act.stop")}</button>
          : <button type="button" class="quiet" onClick={start}>{t("act.save")}</button>}{" "}
        {state && !state.gap && t(state.isRunning ? "export.running" : "export.complete", { n: state.rows })}
      </p>
      {state?.gap && <p class="notice bad" role="alert">{t("export.incomplete", { n: state.rows })} {state.gap}</p>}
    </>
  );
}

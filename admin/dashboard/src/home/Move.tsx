// The devices of each branch on both brokers, while a fleet moves.

import { useState } from "preact/hooks";
import { Amount, Empty } from "../parts/Notice";
import { Table } from "../parts/Table";
import type { Reply } from "../replies";
import { clock, count, moment, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { Panel, POLL_MS } from "./Panel";

const ROWS_MAX = 8;

export function Move() {
  const answer = useAnswer<Reply<"GET /move">>("move", POLL_MS);
  const [showsAll, setShowsAll] = useState(false);
  const move = answer.value;
  if (!move || (!move.configured && move.branches.length === 0)) return null;
  const changedAt = (x: { updated_at: string }) => moment(x.updated_at) ?? 0;
  const rows = [...move.branches].sort((a, b) => changedAt(b) - changedAt(a));
  return (
    <Panel title="move.title" of={answer}>
      {rows.length === 0 ? <Empty>{t("move.none")}</Empty> : (
        <Table id={(x) => x.name} rows={showsAll ? rows : rows.slice(0, ROWS_MAX)} label="move.title" columns={[
          { title: "home.branch", kind: "wide", cell: (x) => x.name },
          { title: "move.here", kind: "number", cell: (x) => (
            <>{count(x.here)} <progress max={x.devices} value={x.here} aria-hidden="true" /></>) },
          { title: "move.there", kind: "number", cell: (x) => count(x.there) },
          rows.some((x) => x.no_session > 0) && { title: "move.no_session", kind: "number",
            cell: (x) => count(x.no_session) },
          rows.some((x) => x.unknown > 0) && { title: "move.unknown", kind: "number",
            cell: (x) => <Amount of={x.unknown} tone="bad" /> },
          rows.some((x) => x.failed > 0) && { title: "counter.failed", kind: "number",
            cell: (x) => <Amount of={x.failed} tone="bad" /> },
          { title: "move.counted", kind: "number", cell: (x) => clock(changedAt(x), false) },
        ]} />
      )}
      {rows.length > 0 && (
        <p class="count">
          {t("move.total", { n: move.here, total: move.devices })}{" "}
          {!showsAll && rows.length > ROWS_MAX && (
            <button onClick={() => setShowsAll(true)}>{t("home.more", { n: rows.length - ROWS_MAX })}</button>)}
        </p>
      )}
    </Panel>
  );
}

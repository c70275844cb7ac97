// A list whose pages the server continues with a cursor.

import { useRef, useState } from "preact/hooks";
import { call, withQuery } from "../api";
import { Empty, Failure } from "../parts/Notice";
import { Table, type Column } from "../parts/Table";
import type { Reply } from "../replies";
import { t, type TextKey } from "../texts";
import { useAnswer } from "../useAnswer";

interface CursorPage<Row> {
  data: Row[];
  meta: Reply<"GET /devices" | "GET /jobs/{id}/executions">["meta"];
  /** The server has searched for several seconds, so polling would keep it busy. */
  isCostly?: boolean;
}

interface Props<Row> {
  /** The call with its filters. */
  of: string;
  id: (row: Row) => string;
  columns: (Column<Row> | false)[];
  label: TextKey;
  none: TextKey;
  /** Milliseconds between two polls; 0: the page is loaded once. */
  every: number;
}

const PAGE_SIZE = 50;
const FILL_MS = 3_000;

/** The server ends a search after about a second, even with an empty page. The search goes
 * on here until the page is full or, after a few seconds, until it has any row. */
async function loadPage<Row>(of: string, start: string | undefined, signal: AbortSignal): Promise<CursorPage<Row>> {
  const deadline = Date.now() + FILL_MS;
  const data: Row[] = [];
  for (let cursor = start, requests = 1; ; requests++) {
    const part: CursorPage<Row> = await call("GET", withQuery(of, { cursor, limit: PAGE_SIZE - data.length }), undefined, signal);
    data.push(...part.data);
    if (!part.meta.hasnext || data.length >= PAGE_SIZE || (data.length > 0 && Date.now() > deadline))
      return { data, meta: part.meta, isCostly: requests > 2 };
    cursor = part.meta.cursor;
  }
}

function OnePage<Row>({ of, id, columns, label, none, every, cursors, turnTo }: Props<Row> & {
  /** The cursors of the pages from the second one to this one. */
  cursors: string[];
  turnTo: (cursors: string[]) => void;
}) {
  const last = useRef<CursorPage<Row> | undefined>(undefined);
  const { value, error, again } = useAnswer(of, every, async (signal): Promise<CursorPage<Row>> => (
    last.current?.isCostly ? last.current : loadPage<Row>(of, cursors[cursors.length - 1], signal)));
  last.current = value;
  const next = value?.meta.hasnext ? value.meta.cursor : undefined;
  return (
    <>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value?.data.length === 0 && <Empty>{t(cursors.length > 0 ? "page.end" : none)}</Empty>}
      {value && value.data.length > 0 && <Table id={id} columns={columns} rows={value.data} label={label} />}
      {(cursors.length > 0 || next) && (
        <nav class="pages" aria-label={t("page.label")}>
          <button type="button" disabled={cursors.length === 0} onClick={() => turnTo(cursors.slice(0, -1))}>{t("page.before")}</button>
          <span>{t("page.number", { n: cursors.length + 1 })}</span>
          <button type="button" disabled={!next} onClick={() => next && turnTo([...cursors, next])}>{t("page.next")}</button>
        </nav>
      )}
    </>
  );
}

/** The position is a part of the browser's history, so that Back returns to the same page. */
export function CursorList<Row>(props: Props<Row>) {
  const [, draw] = useState({});
  const positions = history.state as Record<string, string[]> | null;
  const cursors = positions?.[props.of] ?? [];
  const turnTo = (next: string[]) => {
    history.replaceState({ ...positions, [props.of]: next }, "");
    draw({});
  };
  // The key removes the old rows at once, because a search can take long.
  return <OnePage key={`${cursors.length} ${props.of}`} {...props} cursors={cursors} turnTo={turnTo} />;
}

// A list that the server filters and pages. What is looked for stands in the address.

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { withQuery, type Page } from "../api";
import type { Export } from "../csv";
import { refine, route } from "../route";
import { count, t, type TextKey } from "../texts";
import { useAnswer } from "../useAnswer";
import { Empty, Failure, Silent } from "./Notice";
import { SaveList } from "./SaveList";
import { Table, type Column } from "./Table";

export interface Filter {
  /** The parameter of the call, and of the address. */
  name: string;
  label: TextKey;
  /** What can be chosen; otherwise text. */
  options?: [value: string, label: TextKey][];
  /** A date picker for the first or the last minute of a period. */
  time?: "first" | "last";
}

/** The picker has local time, and the address has UTC, so that a link means the same everywhere. */
function TimeField({ filter, value, change }: { filter: Filter; value: string; change: (value: string) => void }) {
  const local = value && new Date(value).toLocaleString("sv-SE").slice(0, 16).replace(" ", "T");
  return (
    <label>
      <span>{t(filter.label)}</span>
      <input type="datetime-local" name={filter.name} value={local} max="9999-12-31T23:59" onChange={(event) => {
        const at = Date.parse(event.currentTarget.value);
        // A year that is being typed is incomplete, and so is a date with an emptied part.
        if (at >= 0) change(new Date(at + (filter.time === "last" ? 59_999 : 0)).toISOString());
        else if (event.currentTarget.value === "" && !event.currentTarget.validity.badInput) change("");
      }} />
    </label>
  );
}

function FilterField({ filter, value, change }: {
  filter: Filter; value: string; change: (value: string) => void;
}) {
  const [typed, type] = useState(value);
  const timer = useRef(0);
  // The address was changed by somebody else, such as the back button.
  useEffect(() => type(value), [value]);
  // An address may also have a duration such as 7d, which stays text.
  if (filter.time && (value === "" || /^\d{4}-/.test(value))) return <TimeField filter={filter} value={value} change={change} />;
  if (filter.options)
    return (
      <label>
        <span>{t(filter.label)}</span>
        <select value={value} onChange={(event) => change(event.currentTarget.value)}>
          <option value="">{t("filter.all")}</option>
          {filter.options.map(([key, label]) => <option value={key}>{t(label)}</option>)}
        </select>
      </label>
    );
  return (
    <label>
      <span>{t(filter.label)}</span>
      <input type="search" name={filter.name} value={typed} autocomplete="off" spellcheck={false}
        onInput={(event) => {
          const next = event.currentTarget.value;
          type(next);
          clearTimeout(timer.current);
          timer.current = setTimeout(() => change(next), 250);
        }} />
    </label>
  );
}

export function Filters({ of, children }: { of: Filter[]; children?: ComponentChildren }) {
  const { query } = route.use();
  return (
    <form class="filters" role="search" onSubmit={(event) => event.preventDefault()}>
      {of.map((filter) => (
        <FilterField filter={filter} value={query[filter.name] ?? ""}
          change={(value) => refine({ ...route.get().query, page: "", [filter.name]: value })} />
      ))}
      {children}
    </form>
  );
}

export function List<Row>({ of, id, columns, label, none, filters = [], every = 5_000, limit = 50, whole, turn, actions, file }: {
  /** The call, without parameters. */
  of: string;
  /** Tells rows apart. */
  id: (row: Row) => string;
  columns: (Column<Row> | false)[];
  label: TextKey;
  /** Said when there is nothing. */
  none: TextKey;
  filters?: Filter[];
  every?: number;
  limit?: number;
  /** The call has no pages and no parameters. */
  whole?: boolean;
  /** Another number makes it ask at once. */
  turn?: number;
  actions?: ComponentChildren;
  /** How it is saved; missing: it cannot be. */
  file?: Export<Row>;
}) {
  const { query } = route.use();
  const page = Math.max(1, Number(query.page) || 1);
  const asked = Object.fromEntries(filters.map(({ name }) => [name, query[name]]));
  const answer = useAnswer<Page<Row> | Row[]>(whole ? of : withQuery(of, { ...asked, page, limit }), every);
  useEffect(() => {
    if (turn) answer.again();
  }, [turn]);
  const { value, error } = answer;
  const rows = Array.isArray(value) ? value : value?.data;
  const meta = Array.isArray(value) ? undefined : value?.meta;
  const narrowed = filters.some(({ name }) => query[name]);
  const turnTo = (to: number) => refine({ ...query, page: to === 1 ? "" : `${to}` });
  // The last rows of a page were deleted.
  useEffect(() => {
    if (rows?.length === 0 && page > 1 && !meta?.hasnext) turnTo(Math.max(1, Math.min(page - 1, Math.ceil((meta?.count ?? Infinity) / limit))));
  }, [value]);
  return (
    <>
      {(filters.length > 0 || actions) && <Filters of={filters}>{actions}</Filters>}
      {error && <Failure error={error} again={answer.again} />}
      <Silent nodes={meta?.missing} />
      {meta?.partial && <p class="notice" role="status">{t("page.partial")}</p>}
      {rows && rows.length > 0 && <Table id={id} columns={columns} rows={rows} label={label} />}
      {rows && rows.length === 0 && <Empty>{t(page > 1 ? "page.end" : narrowed ? "filter.none" : none)}</Empty>}
      {!rows && !error && <Empty>{t("wait")}</Empty>}
      {meta && (page > 1 || meta.hasnext) && (
        <nav class="pages" aria-label={t("page.label")}>
          <button type="button" disabled={page <= 1} onClick={() => turnTo(page - 1)}>{t("page.before")}</button>
          <span>{t("page.number", { n: page })}</span>
          <button type="button" disabled={!meta.hasnext} onClick={() => turnTo(page + 1)}>{t("page.next")}</button>
        </nav>
      )}
      {meta?.count !== undefined && meta.count > 0 && (
        <p class="count">{t(meta.count_estimated ? "page.estimate" : "page.count", { n: count(meta.count) })}</p>
      )}
      {file && rows && rows.length > 0 && <SaveList of={file} asked={asked} id={id} />}
    </>
  );
}

// Rows with the same columns everywhere. On a phone each row is a small card, whose
// lines are named by the titles of the columns.

import type { ComponentChildren } from "preact";
import { t, type TextKey } from "../texts";
import type { Tone } from "./Notice";

export interface Column<Row> {
  title: TextKey | "";
  cell: (row: Row) => ComponentChildren;
  /** number: to the right; wide: takes what is left; act: buttons. */
  kind?: "number" | "wide" | "act";
  /** Left out where there is little room. */
  minor?: boolean;
}

export function Table<Row>({ columns, rows, label, id, tone }: {
  columns: (Column<Row> | false)[];
  rows: Row[];
  label: TextKey;
  /** Tells rows apart: a dialog that is open stays with its row when others come. */
  id: (row: Row) => string;
  /** Highlights a row that needs attention. */
  tone?: (row: Row) => Tone | undefined;
}) {
  const shown = columns.filter((x): x is Column<Row> => x !== false);
  // Two changes within a second, or a client that moves from node to node.
  const seen: Record<string, number> = {};
  const unlike = (name: string) => `${name} ${seen[name] = (seen[name] ?? 0) + 1}`;
  const style = (x: Column<Row>) => `${x.kind ?? ""}${x.minor ? " minor" : ""}`;
  return (
    <div class="table">
      <table aria-label={t(label)}>
        <thead>
          <tr>{shown.map((x) => <th scope="col" class={style(x)}>{x.title && t(x.title)}</th>)}</tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={unlike(id(row))} class={tone?.(row)}>
              {shown.map((x) => (
                <td class={style(x)} data-title={x.title && t(x.title)}>{x.cell(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Attributes as the value of a fact, one on each line. */
export function pairLines(pairs: [string, unknown][]): ComponentChildren {
  const lines = pairs.map((pair) => pair.join(" = ")).join("\n");
  return lines && <span class="payload">{lines}</span>;
}

/** Names and values of one thing. */
export function Facts({ of }: { of: [TextKey, ComponentChildren][] }) {
  return (
    <dl class="facts">
      {of.filter(([, value]) => value !== undefined && value !== null && value !== "")
        .map(([name, value]) => <div><dt>{t(name)}</dt><dd>{value}</dd></div>)}
    </dl>
  );
}

// Lists as files for spreadsheets.

import { call, withQuery, type Page, type Query } from "./api";

/** What a client calls itself must not become a formula. */
function cell(value: unknown): string {
  if (value === null || value === undefined) return "";
  if (typeof value === "number" || typeof value === "boolean") return `${value}`;
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return `"${(/^[=+\-@\t\r]/.test(text) ? `'${text}` : text).replaceAll('"', '""')}"`;
}

export function csv(rows: Record<string, unknown>[]): string {
  const names = [...new Set(rows.flatMap((row) => Object.keys(row)))];
  return [names.map(cell), ...rows.map((row) => names.map((name) => cell(row[name])))]
    .map((line) => `${line.join(",")}\r\n`).join("");
}

const most = 20_000;

/** Has the browser save what a list has, up to 20,000 rows of it. */
export async function save(of: string, asked: Query, name: string): Promise<void> {
  const rows: Record<string, unknown>[] = [];
  for (let page = 1, more = true; more && rows.length < most; page++) {
    const got = await call<Page<Record<string, unknown>>>("GET", withQuery(of, { ...asked, page, limit: 1_000 }));
    rows.push(...got.data);
    more = got.meta.hasnext === true && got.data.length > 0;
  }
  saveRows(rows, name);
}

export function saveRows(rows: Record<string, unknown>[], name: string): void {
  // With the mark by which spreadsheets know UTF-8.
  saveAs(new Blob(["\ufeff", csv(rows)], { type: "text/csv" }), `${name}.csv`);
}

export function saveAs(content: Blob, name: string): void {
  const file = URL.createObjectURL(content);
  const link = document.createElement("a");
  link.href = file;
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(file), 10_000);
}

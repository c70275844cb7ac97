// The page /api-docs: the broker's OpenAPI document as a list of calls that can be filtered.

import "./style.css";

interface Schema {
  type?: string;
  description?: string;
  enum?: string[];
  minimum?: number;
  maximum?: number;
  maxItems?: number;
  items?: Schema;
  properties?: Record<string, Schema>;
  required?: string[];
}
type Content = Record<string, { schema: Schema }>;
interface Operation {
  tags: string[];
  summary: string;
  description: string;
  security?: unknown[];
  parameters?: { name: string; in: string; required: boolean; description?: string; schema: Schema }[];
  requestBody?: { content: Content };
  responses: Record<string, { description?: string; content?: Content }>;
}
interface OpenApi {
  info: { description: string };
  tags: { name: string }[];
  paths: Record<string, Record<string, Operation>>;
}

const base = new URL("api/v5", location.href).href;

/** Strings become text nodes, never markup. */
function element<K extends keyof HTMLElementTagNameMap>(tag: K, ...children: (Node | string)[]): HTMLElementTagNameMap[K] {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function typeOf(schema: Schema): string {
  if (schema.items) {
    return `array of ${typeOf(schema.items)}` + (schema.maxItems ? `, at most ${schema.maxItems} items` : "");
  }
  const range = schema.maximum === undefined ? "" : ` from ${schema.minimum} to ${schema.maximum}`;
  return schema.enum?.join(" | ") ?? (schema.type ?? "JSON value") + range;
}

/** A row for each field, with nested fields under their dotted names. */
function fieldRows(schema: Schema, prefix = ""): string[][] {
  const { properties = {}, required = [] } = schema.items ?? schema;
  return Object.entries(properties).flatMap(([name, field]) => [
    [prefix + name, typeOf(field) + (required.includes(name) ? ", required" : ""), field.description ?? ""],
    ...fieldRows(field, `${prefix}${name}${field.items ? "[]" : ""}.`),
  ]);
}

function table(rows: string[][]): Node[] {
  const line = (tag: "th" | "td", cells: string[]) => element("tr", ...cells.map((x) => element(tag, x)));
  return rows.length === 0 ? [] : [element("table", line("th", ["Name", "Type", "Description"]), ...rows.map((x) => line("td", x)))];
}

/** The smallest value that has all required fields. */
function example(schema: Schema): unknown {
  if (schema.items) return [example(schema.items)];
  if (schema.type === "string") return schema.enum?.[0] ?? "…";
  if (schema.type === "boolean") return true;
  if (schema.type === "integer" || schema.type === "number") return schema.minimum ?? 0;
  return Object.fromEntries((schema.required ?? []).map((x) => [x, example(schema.properties?.[x] ?? {})]));
}

function curl(method: string, path: string, operation: Operation): string {
  const json = operation.requestBody?.content["application/json"]?.schema;
  const file = operation.requestBody?.content["application/octet-stream"] ? " -T FILE" : " -F filename=@FILE";
  const body = json ? ` -d '${JSON.stringify(example(json))}'` : operation.requestBody ? file : "";
  const key = operation.security?.length === 0 ? "" : ' -u "$key"';
  return `curl -X ${method}${key} '${base}${path}'${body}`;
}

function explanation(method: string, path: string, operation: Operation): Node {
  const parts: Node[] = [element("p", operation.description), element("pre", curl(method, path, operation))];
  if (operation.parameters) {
    parts.push(element("h3", "Parameters"), ...table(operation.parameters.map((x) =>
      [x.name, typeOf(x.schema) + (x.required ? ", required" : ""), x.description ?? `Part of the ${x.in}, URL-encoded`])));
  }
  for (const { schema } of Object.values(operation.requestBody?.content ?? {})) {
    parts.push(element("h3", `Request body: ${typeOf(schema)}`), element("p", schema.description ?? ""), ...table(fieldRows(schema)));
  }
  for (const [status, response] of Object.entries(operation.responses)) {
    if (!response.description) continue;
    parts.push(element("h3", `${status}: ${response.description}`));
    for (const { schema } of Object.values(response.content ?? {})) parts.push(...table(fieldRows(schema)));
  }
  return element("div", ...parts);
}

function call(method: string, path: string, operation: Operation): HTMLDetailsElement {
  const made = element("details", element("summary", element("b", method), " ", element("code", path), " ", element("span", operation.summary)));
  made.addEventListener("toggle", () => made.append(explanation(method, path, operation)), { once: true });
  return made;
}

function section(api: OpenApi, tag: string): HTMLElement {
  const calls = Object.entries(api.paths).flatMap(([path, methods]) =>
    Object.entries(methods).filter(([, x]) => x.tags.includes(tag)).map(([method, x]) => call(method.toUpperCase(), path, x)));
  return element("section", element("h2", tag), ...calls);
}

/** @returns whether any call is left. */
function filter(sections: HTMLElement[], text: string): boolean {
  const words = text.toLowerCase().split(/\s+/);
  for (const one of sections) {
    const calls = [...one.querySelectorAll("details")];
    for (const x of calls) x.hidden = !words.every((word) => x.firstChild?.textContent?.toLowerCase().includes(word));
    one.hidden = calls.every((x) => x.hidden);
  }
  return sections.some((x) => !x.hidden);
}

async function show(main: HTMLElement, search: HTMLInputElement): Promise<void> {
  const answer = await fetch(`${base}/openapi.json`);
  if (!answer.ok) throw new Error(`status ${answer.status}`);
  const api = (await answer.json()) as OpenApi;
  const sections = api.tags.map((x) => section(api, x.name));
  const nothing = element("p", "No call matches the filter.");
  main.replaceChildren(...api.info.description.split("\n\n").map((x) => element("p", x)), ...sections, nothing);
  const apply = () => (nothing.hidden = filter(sections, search.value));
  search.addEventListener("input", apply);
  apply();
}

const main = document.querySelector("main")!;
show(main, document.querySelector("input")!).catch((error: Error) =>
  main.replaceChildren(element("p", `The OpenAPI document could not be loaded (${error.message}). Reload the page when the node is running.`)));

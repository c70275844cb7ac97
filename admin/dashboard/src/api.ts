// Calls of the HTTP API, relative to where this page was loaded from.

import type { PageMeta } from "./replies";
import { missingScope } from "./rights";
import { begin, end, session } from "./session";

export class CallError extends Error {
  /** @param details  all fields of the server's answer */
  constructor(readonly status: number, readonly code: string, message: string,
    readonly details: Record<string, unknown> = {}) {
    super(message);
  }
}

export type Query = Record<string, string | number | boolean | undefined>;

/** A node whose part is not in an answer. */
export type Missing = NonNullable<PageMeta["missing"]>[number];

export interface Page<Row> {
  data: Row[];
  meta: PageMeta;
}

/** One segment of a path. Browsers take `..` for a step up however it is encoded, and
 * lifting the ban of a client of that name would lift all: it becomes a name that
 * nobody has. */
function segment(value: string): string {
  return /^\.{1,2}$/.test(value) ? value.replaceAll(".", "%252E") : encodeURIComponent(value);
}

/** A path of the API; the values in it are encoded: path`clients/${id}`. */
export function path(parts: TemplateStringsArray, ...values: string[]): string {
  return parts.reduce((all, part, i) => all + segment(values[i - 1] ?? "") + part);
}

export function withQuery(to: string, query: Query): string {
  const asked = new URLSearchParams();
  for (const [name, value] of Object.entries(query))
    if (value !== undefined && value !== "") asked.set(name, `${value}`);
  return `${asked}` === "" ? to : `${to}${to.includes("?") ? "&" : "?"}${asked}`;
}

export function requestHeaders(proof: string | undefined): Record<string, string> {
  return { "X-Requested-With": "dashboard", ...(proof ? { Authorization: proof } : {}) };
}

export async function send(method: string, to: string, body?: unknown, signal?: AbortSignal,
  proof = session.get()?.proof): Promise<Response> {
  const scope = missingScope(to);
  if (scope) throw new CallError(403, "FORBIDDEN", `this key lacks the scope ${scope}`);
  const headers = requestHeaders(proof);
  if (body !== undefined) headers["Content-Type"] = "application/json";
  return checked(await fetch(`api/v5/${to}`, {
    method, headers, signal, cache: "no-store", credentials: "omit",
    keepalive: method === "DELETE", // A page that is being closed deletes its trace.
    body: body === undefined ? undefined : JSON.stringify(body),
  }), proof);
}

/** @param proof  with which the request was sent.
 * @throws CallError unless the response is a success. */
export async function checked(response: Response, proof: string | undefined): Promise<Response> {
  if (response.ok) return response;
  const text = await response.text();
  let code = "", message = text.slice(0, 500), details = {};
  try {
    const error = JSON.parse(text) as { code?: string; message?: unknown };
    code = error.code ?? "";
    details = error;
    message = typeof error.message === "string" ? error.message : JSON.stringify(error.message ?? error);
  } catch {
    // An intermediary answers in its own words.
  }
  // What was good is so no longer, or something is needed. Some calls are for people
  // only, and a key stays good.
  if (response.status === 401 && code !== "API_KEY_NOT_ALLOW" && proof === session.get()?.proof) end();
  const who = session.get();
  if (code === "PASSWORD_EXPIRED" && who && who.proof === proof) begin({ ...who, passwordExpired: true });
  throw new CallError(response.status, code, message || `HTTP ${response.status}`, details);
}

/** @param proof  another one than that of the session.
 * @throws CallError with what the server says, TypeError if it cannot be reached. */
export async function call<T = unknown>(
  method: string, to: string, body?: unknown, signal?: AbortSignal, proof?: string): Promise<T> {
  const text = await (await send(method, to, body, signal, proof)).text();
  return (text === "" ? undefined : JSON.parse(text)) as T;
}

/** For objects that PUT replaces whole. The change is made to what is stored now, so that it
 * undoes nothing that a colleague has changed since the page was loaded. */
export async function replace<T>(at: string, change: (present: T) => unknown): Promise<unknown> {
  return call("PUT", at, change(await call<T>("GET", at)));
}

/** Hands over each line of a stream, a JSON object, until the signal or the server ends it. */
export async function follow(
  to: string, signal: AbortSignal, take: (line: Record<string, unknown>) => void): Promise<void> {
  const reader = (await send("GET", to, undefined, signal)).body?.getReader();
  const decoder = new TextDecoder();
  let rest = "";
  while (reader) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (rest + decoder.decode(value, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines)
      if (line.trim() !== "") take(JSON.parse(line) as Record<string, unknown>);
  }
}

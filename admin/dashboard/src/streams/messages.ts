// Loads the messages of a stream for a period.

import { call, path, withQuery, type Query } from "../api";
import type { Reply, RowOf } from "../replies";

export type Stream = RowOf<"GET /streams">;
export type StreamMessage = RowOf<"GET /stream/{name}/messages">;
type MessagePage = Reply<"GET /stream/{name}/messages">;

export interface Replay {
  stream: Stream;
  /** The oldest one first. */
  messages: StreamMessage[];
  /** The period has earlier messages, which were not loaded. */
  isCut: boolean;
  /** Retention has removed messages of the period. */
  hasGap: boolean;
}

/** A reading every five seconds for a day still fits. */
const MESSAGES_MAX = 20_000;
const PAGE_SIZE = 5_000;
const REQUESTS_MAX = 30;

export const streamAt = ({ name, namespace }: Pick<Stream, "name" | "namespace">, part = ""): string =>
  withQuery(path`stream/${name}` + part, { namespace });

export const streamId = (stream: Stream): string =>
  stream.namespace ? `${stream.namespace}/${stream.name}` : stream.name;

/** The server reads forward only. A period that exceeds one page is therefore split, and its later part is read first.
 * @param start  in microseconds, as all times here */
async function loadOne(stream: Stream, query: Query, start: number, signal: AbortSignal): Promise<Replay> {
  const replay: Replay = { stream, messages: [], isCut: false, hasGap: false };
  let requests = 0;
  const prepend = async (from: number, to?: number): Promise<void> => {
    replay.isCut ||= requests++ >= REQUESTS_MAX;
    if (replay.isCut) return;
    const { data, meta } = await call<MessagePage>(
      "GET", withQuery(streamAt(stream, "/messages"), { ...query, from, to, limit: PAGE_SIZE }), undefined, signal);
    replay.hasGap ||= meta.gap;
    const reached = meta.hasnext ? data[data.length - 1]?.ts ?? from : Infinity;
    if (meta.hasnext) {
      const end = Math.max(to ?? Date.now() * 1_000, reached);
      const expectedSpan = (reached - (data[0]?.ts ?? -Infinity)) * MESSAGES_MAX / PAGE_SIZE;
      const split = Math.ceil(Math.max((reached + end) / 2, end - expectedSpan));
      if (split !== to) await prepend(split, to);
      if (split > reached) await prepend(reached, split);
    }
    if (replay.isCut) return;
    const all = data.filter((x) => x.ts < reached).concat(replay.messages);
    replay.isCut = all.length > MESSAGES_MAX;
    replay.messages = all.slice(-MESSAGES_MAX);
  };
  await prepend(start);
  return replay;
}

/** Returns the replay of the first stream that has a selected message, or else of the last one. */
export async function loadReplay(streams: Stream[], query: Query, periodS: number, signal: AbortSignal): Promise<Replay | undefined> {
  let replay: Replay | undefined;
  for (const stream of streams) {
    replay = await loadOne(stream, query, (Date.now() - periodS * 1_000) * 1_000, signal);
    if (replay.messages.length > 0) break;
  }
  return replay;
}

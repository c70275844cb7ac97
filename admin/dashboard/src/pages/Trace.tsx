// What a client does, as it does it: a trace of the server that ends with this page.

import { useEffect, useState } from "preact/hooks";
import { call, CallError, path, withQuery } from "../api";
import { Lines, useLines, type Line } from "../parts/Lines";
import { Empty, Failure } from "../parts/Notice";
import type { Reply } from "../replies";
import { mayChange } from "../session";
import { t } from "../texts";
import type { Node } from "../types";

type Part = Reply<"GET /trace/{name}/log">;

const NAME_START = "live-page-";

/** A browser that has crashed has left its trace behind, which has ended since. */
async function deleteAbandoned(): Promise<void> {
  const all = await call<Reply<"GET /trace">>("GET", "trace");
  await Promise.allSettled(all.filter((x) => x.name.startsWith(NAME_START) && x.status === "stopped")
    .map((x) => call("DELETE", path`trace/${x.name}`)));
}

/** Follows a client on all nodes, also on one that starts later.
 * @returns what ends it. */
function trace(client: string, add: (...more: Line[]) => void, fail: (why: Error) => void): () => void {
  const name = NAME_START + Date.now().toString(36);
  const at = path`trace/${name}`;
  const positions = new Map<string, number>();
  let ended = false;
  const start = (node?: string) => call("POST", withQuery("trace", { node }), { name, type: "clientid", clientid: client });
  const read = async (node: string): Promise<Line[]> => {
    const part = await call<Part>("GET", withQuery(`${at}/log`, { node, position: positions.get(node) })).catch((problem) => {
      if (!(problem instanceof CallError && problem.status === 404)) throw problem;
    });
    positions.set(node, part?.meta.position ?? 0);
    if (part?.items || part?.meta.running) return part.items.split("\n").filter(Boolean).map((x) => JSON.parse(x) as Line);
    // The node is new or has restarted, or its trace has reached a limit.
    if (part) await call("DELETE", withQuery(at, { node }));
    positions.delete(node);
    await start(node);
    return [];
  };
  // The client of a node that fails comes to another one, so the trace goes on.
  const unlessTransient = (problem: Error): never[] => {
    if (problem instanceof CallError && problem.status < 500) throw problem;
    return [];
  };
  const follow = async () => {
    await deleteAbandoned();
    await start();
    while (!ended) {
      const nodes = (await call<Node[]>("GET", "nodes").catch(unlessTransient)).filter((x) => x.node_status === "running");
      const lines = (await Promise.all(nodes.map((x) => read(x.node).catch(unlessTransient)))).flat();
      add(...lines.sort((a, b) => `${a.time}`.localeCompare(`${b.time}`)));
      await new Promise<void>((resume) => (ended ? resume() : setTimeout(wake = resume, 1_000)));
    }
  };
  let wake = () => {};
  const remove = () => call("DELETE", at).catch(() => undefined);
  void follow().catch((problem) => ended || fail(problem as Error)).then(remove);
  addEventListener("pagehide", remove);
  return () => {
    removeEventListener("pagehide", remove);
    ended = true;
    wake();
  };
}

export function Trace({ client }: { client: string }) {
  const [running, run] = useState(false);
  const [error, fail] = useState<Error>();
  const [lines, add, clear] = useLines(1_000);
  useEffect(() => (running ? trace(client, add, (why) => {
    fail(why);
    run(false);
  }) : undefined), [running]);
  if (!mayChange()) return <Empty>{t("trace.role")}</Empty>;
  return (
    <>
      <p>
        <button type="button" class={running ? "" : "main"} onClick={() => {
          fail(undefined);
          run(!running);
        }}>{t(running ? "act.stop" : "trace.start")}</button>{" "}
        <button type="button" class="quiet" onClick={clear}>{t("act.clear")}</button>
      </p>
      {error && <Failure error={error} />}
      {lines.length === 0 && <Empty>{t(running ? "trace.wait" : "trace.help")}</Empty>}
      <Lines of={lines} first={["event", "packet"]} />
    </>
  );
}

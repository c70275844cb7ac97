// What a client does, as it does it: a trace of the server that ends with this page.

import { useEffect, useState } from "preact/hooks";
import { call, path, withQuery } from "../api";
import { Lines, useLines, type Line } from "../parts/Lines";
import { Empty, Failure } from "../parts/Notice";
import type { Reply } from "../replies";
import { mayChange } from "../session";
import { t } from "../texts";
import type { Node } from "../types";

type Part = Reply<"GET /trace/{name}/log">;

/** Follows a client on one node.
 * @returns what ends it. */
function trace(client: string, node: string, add: (...more: Line[]) => void, fail: (why: Error) => void): () => void {
  const name = `page-${Date.now().toString(36)}`;
  const stop = new AbortController();
  let timer = 0;
  let position = 0;
  let rest = "";
  const read = async () => {
    try {
      const part = await call<Part>("GET", withQuery(path`trace/${name}/log`, { node, position }), undefined, stop.signal);
      position = part.meta.position;
      const whole = (rest + part.items).split("\n");
      rest = whole.pop() ?? "";
      add(...whole.filter((x) => x.trim() !== "").map((x) => JSON.parse(x) as Line));
      timer = setTimeout(read, 1_000);
    } catch (problem) {
      if (!stop.signal.aborted) fail(problem as Error);
    }
  };
  const started = call("POST", withQuery("trace", { node }), { name, type: "clientid", clientid: client }).then(read, fail);
  return () => {
    stop.abort();
    clearTimeout(timer);
    // Also if the server has not answered yet; without this it ends by itself.
    void started.then(() => call("DELETE", withQuery(path`trace/${name}`, { node }))).catch(() => undefined);
  };
}

/** @param node  where the client is; undefined: it may come to any */
export function Trace({ client, node }: { client: string; node?: string }) {
  const [running, run] = useState(false);
  const [error, fail] = useState<Error>();
  const [lines, add, clear] = useLines(1_000);
  useEffect(() => {
    if (!running) return;
    const ends: (() => void)[] = [];
    let left = false;
    const giveUp = (why: Error) => {
      fail(why);
      run(false);
    };
    const begin = (nodes: string[]) => {
      if (!left) ends.push(...nodes.map((x) => trace(client, x, add, giveUp)));
    };
    if (node) begin([node]);
    else
      call<Node[]>("GET", "nodes").then(
        (all) => begin(all.filter((x) => x.node_status === "running").map((x) => x.node)), giveUp);
    return () => {
      left = true;
      for (const end of ends) end();
    };
  }, [running]);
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

// The server's log, as it is written.

import { useEffect, useState } from "preact/hooks";
import { follow } from "../api";
import { Lines, useLines } from "../parts/Lines";
import { Empty, Failure } from "../parts/Notice";
import { t } from "../texts";

export function Log() {
  const [running, run] = useState(true);
  const [error, fail] = useState<Error>();
  const [wanted, want] = useState("");
  const [lines, add, clear] = useLines(1_000);
  useEffect(() => {
    if (!running) return;
    const stop = new AbortController();
    fail(undefined);
    follow("log/stream", stop.signal, add).then(
      () => run(false),
      (problem: Error) => {
        if (stop.signal.aborted) return;
        fail(problem);
        run(false);
      });
    return () => stop.abort();
  }, [running]);
  const shown = wanted === "" ? lines
    : lines.filter((x) => JSON.stringify(x).toLowerCase().includes(wanted.toLowerCase()));
  return (
    <>
      <p class="lead">{t("log.lead")}</p>
      <form class="filters" onSubmit={(event) => event.preventDefault()}>
        <label><span>{t("log.only")}</span>
          <input type="search" value={wanted} spellcheck={false} autocomplete="off"
            onInput={(event) => want(event.currentTarget.value)} /></label>
        <button type="button" onClick={() => run(!running)}>{t(running ? "act.stop" : "act.go_on")}</button>
        <button type="button" class="quiet" onClick={clear}>{t("act.clear")}</button>
      </form>
      {error && <Failure error={error} again={() => run(true)} />}
      {shown.length === 0 && !error && <Empty>{t(wanted ? "filter.none" : "log.wait")}</Empty>}
      <Lines of={shown} first={["level", "cause", "text"]} />
    </>
  );
}

// What keeps the messages of a rule from their targets, and how many are waiting.

import { call, path } from "../api";
import { Act } from "../parts/Dialog";
import { explain } from "../parts/Notice";
import { link } from "../route";
import { duration, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { isPaused, Status } from "./Status";
import type { Counters, DataRule, DeadLetterQueues, Resource } from "./types";

/** A healthy action also has messages in flight for a moment. */
const noticeableLagSeconds = 2;

function ActionBacklog({ id }: { id: string }) {
  const { value: action, error } = useAnswer<Resource>(path`actions/${id}`, 2_000);
  const { value: counters, again } = useAnswer<Counters>(action && path`actions/${id}/metrics`, 2_000);
  const { queuing = 0, inflight = 0, lag_seconds: lag = 0 } = counters?.metrics ?? {};
  const stalled = action ? action.status !== "connected" || Boolean(action.status_reason) : error !== undefined;
  if (!stalled && lag < noticeableLagSeconds) return null;
  const waiting = queuing + inflight;
  const paused = action !== undefined && isPaused(action);
  return (
    <div class={`notice backlog ${paused ? "" : "bad"}`} role="status">
      <p>
        <b>{waiting > 0 ? t("data_rule.backlog", { n: waiting, id }) : t(paused ? "data_rule.paused" : "data_rule.stalled", { id })}</b>{" "}
        {lag >= noticeableLagSeconds && t("data_rule.oldest", { time: duration(lag) })}
      </p>
      {stalled && <p>{action ? <Status of={action} /> : error && explain(error)}</p>}
      {stalled && !paused && inflight > 0 && (
        <Act label="data_rule.skip" quiet text={t("data_rule.skip_help")} done={again}
          act={() => call("POST", path`actions/${id}/skip`, {})} />
      )}
    </div>
  );
}

export function Backlog({ of: rule }: { of: DataRule }) {
  const queues = useAnswer<DeadLetterQueues>("dead_letters", 5_000).value?.data ?? [];
  const names = rule.actions.map((action) => (typeof action === "string" ? action : action.function));
  return (
    <>
      {rule.enable && rule.actions.map((id) => typeof id === "string" && <ActionBacklog key={id} id={id} />)}
      {queues.filter(({ queue }) => names.includes(queue)).map(({ queue, count }) => (
        <p class="notice" key={queue}><a href={link("dead-letters", queue)}>{t("dead.of_action", { id: queue, n: count })}</a></p>
      ))}
      {queues.filter(({ queue }) => names.some((name) => queue === `sql:${name}`)).map(({ queue, count }) => (
        <p class="notice" key={queue}><a href={link("dead-letters", queue)}>{t("dead.of_sql", { id: queue.slice(4), n: count })}</a></p>
      ))}
    </>
  );
}

// What changes of settings have done to the latency, the throughput and the CPU time.

import { LatencyCharts, MessagesChart, rates } from "../pages/Overview";
import { Chart } from "../parts/Chart";
import { Empty, Failure } from "../parts/Notice";
import { clock, t } from "../texts";
import type { Sample } from "../types";
import { useAnswer } from "../useAnswer";
import { written, type Changes } from "./schema";

const SPAN_S = 1_800;

/** Every node reports a change of the cluster, and the first report counts. */
function distinct(recent: NonNullable<Changes["recent"]>): { at: number; text: string }[] {
  const latest: Record<string, string> = {};
  return recent.flatMap(({ at, key, before, after }) => {
    const text = `${key}: ${written(before)} → ${written(after)}`;
    const isRepeated = latest[key] === text;
    latest[key] = text;
    return isRepeated ? [] : [{ at: at / 1000, text }];
  });
}

export function Effects({ of }: { of?: Changes }) {
  const { value, error, again } = useAnswer<Sample[]>(`monitor?latest=${SPAN_S}`, 5_000);
  const samples = value ?? [];
  const at = samples.map((x) => x.time_stamp / 1000);
  const marks = distinct(of?.recent ?? []).filter((x) => x.at > (at[at.length - 1] ?? 0) - SPAN_S);
  const common = { span: SPAN_S, at, marks };
  return (
    <aside>
      <h2>{t("settings.effects")}</h2>
      <p class="lead">{t("settings.effects_help")}</p>
      {error && <Failure error={error} again={again} />}
      {samples.length < 2 ? <Empty>{t("overview.soon")}</Empty> : (
        <div class="charts">
          <LatencyCharts samples={samples} {...common} />
          <MessagesChart samples={samples} {...common} />
          <Chart {...common} title={t("chart.cpu")} lines={[
            { label: t("node.cpu"), values: rates(samples, "cpu_ms").map((ms) => ms && ms / 10), colour: "--line-4" }]} />
        </div>)}
      <ol class="lines below">{marks.map((x, i) => <li title={x.text}><b>{i + 1}</b> <time>{clock(x.at * 1000)}</time> {x.text}</li>).reverse()}</ol>
    </aside>
  );
}

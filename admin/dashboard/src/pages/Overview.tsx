// Rates and totals over the last hours.

import { Empty, Failure } from "../parts/Notice";
import { refine, route } from "../route";
import { t, type TextKey } from "../texts";
import type { Sample } from "../types";
import { useAnswer } from "../useAnswer";
import { Chart, type ChartOf } from "../parts/Chart";

const spans: [seconds: string, label: TextKey][] = [
  ["900", "span.15m"], ["3600", "span.1h"], ["21600", "span.6h"], ["86400", "span.24h"]];

/** Counts of a sample became in the time since the one before: per second. */
export function rates(samples: Sample[], of: "received" | "sent" | "dropped" | "cpu_ms"): (number | null)[] {
  return samples.map((sample, i) => {
    const before = samples[i - 1];
    const seconds = before ? (sample.time_stamp - before.time_stamp) / 1000 : 0;
    return seconds > 0 ? (sample[of] ?? 0) / seconds : null;
  });
}

const stages = ["gate", "proposal", "replication", "sync", "queue", "written"] as const;

function latencyLine(samples: Sample[], hop: typeof stages[number] | "acknowledged" | "whole") {
  const values = samples.map((x) => x[`${hop}_us`]).map((us) => us == null ? null : us / 1000);
  return { label: t(`hop.${hop}`), values };
}

/** Names the slowest stage of the latest sample that had messages. */
function stagesTitle(samples: Sample[]): string {
  const latest = samples.filter((x) => x.slowest_stage).pop();
  const stage = stages.find((x) => x === latest?.slowest_stage);
  return stage ? t("chart.stages_slowest", { stage: t(`hop.${stage}`) }) : t("chart.stages");
}

type SampleChart = Pick<ChartOf, "at" | "span" | "marks"> & { samples: Sample[] };

export function MessagesChart({ samples, ...chart }: SampleChart) {
  return (
    <Chart {...chart} title={t("chart.messages")} lines={[
      { label: t("figure.in"), values: rates(samples, "received"), colour: "--line-1" },
      { label: t("figure.out"), values: rates(samples, "sent"), colour: "--line-2" }]} />
  );
}

export function LatencyCharts({ samples, ...chart }: SampleChart) {
  return (
    <>
      <Chart {...chart} title={t("chart.latency")} readings lines={[latencyLine(samples, "acknowledged"), latencyLine(samples, "whole")]} />
      <Chart {...chart} title={stagesTitle(samples)} readings lines={stages.map((x) => latencyLine(samples, x))} />
    </>
  );
}

export function Overview() {
  const { query } = route.use();
  const span = query.span ?? "3600";
  const { value, error, again } = useAnswer<Sample[]>(`monitor?latest=${span}`, 10_000);
  const samples = value ?? [];
  const at = samples.map((x) => x.time_stamp / 1000);
  return (
    <>
      <div class="choice" role="group" aria-label={t("span.label")}>
        {spans.map(([seconds, label]) => (
          <button type="button" aria-pressed={span === seconds} onClick={() => refine({ span: seconds })}>{t(label)}</button>
        ))}
      </div>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value && samples.length < 2 && <Empty>{t("overview.soon")}</Empty>}
      {samples.length >= 2 && (
        <div class="charts">
          <MessagesChart span={Number(span)} at={at} samples={samples} />
          <Chart span={Number(span)} title={t("chart.dropped")} at={at} lines={[
            { label: t("figure.dropped"), values: rates(samples, "dropped"), colour: "--line-3" }]} />
          <Chart span={Number(span)} title={t("chart.clients")} at={at} lines={[
            { label: t("figure.clients"), values: samples.map((x) => x.live_connections ?? x.connections ?? null), colour: "--line-1" }]} />
          <Chart span={Number(span)} title={t("chart.subscriptions")} at={at} lines={[
            { label: t("chart.subscriptions"), values: samples.map((x) => x.subscriptions ?? null), colour: "--line-2" }]} />
          <LatencyCharts span={Number(span)} at={at} samples={samples} />
        </div>
      )}
    </>
  );
}

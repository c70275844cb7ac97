// Lines over time, drawn by uPlot. The library is fetched when a chart is first shown.

import { useEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { dark, language } from "../settings";
import { clock, precise, short, t } from "../texts";
import { Failure } from "./Notice";

export interface ChartOf {
  title: string;
  /** Seconds since 1970 in ascending order, one for each value. */
  at: number[];
  /** A null is a missing value. `colour` names a variable of the style sheet. */
  lines: { label: string; values: (number | null)[]; colour?: string }[];
  /** Seconds that are shown, at most. */
  span?: number;
  /** For measurements instead of counts: the axis fits the values, which may be negative,
   * they are shown unrounded, and a line continues across missing values. */
  readings?: boolean;
  /** Events, which are shown as numbered vertical lines. `at` is in seconds. */
  marks?: { at: number; text: string }[];
}

const height = 150;
const colours = 6;

/** The legend's value while no pointer is on the chart. */
function latest(plot: uPlot, line: number): number | undefined {
  const values = Array.from<number | null | undefined>(plot.data[line] ?? []);
  return values.filter((x): x is number => x != null).pop();
}

/** A tick shows the date at midnight, and seconds if the ticks are less than a minute apart. */
function tick(seconds: number, step: number): string {
  const at = new Date(seconds * 1000);
  const time = at.toTimeString().slice(0, 8);
  if (step >= 86_400 || time === "00:00:00") return at.toLocaleDateString("sv-SE").slice(5);
  return step < 60 ? time : time.slice(0, 5);
}

/** The pixels that the longest label needs. uPlot asks once before it has labels. */
const axisWidth = (labels: string[] | null) => Math.max(48, ...(labels ?? []).map((x) => 16 + 7 * x.length));

/** The pixels that the label of a mark needs. Marks that are closer share one label. */
const markWidth = 36;

function drawMarks(plot: uPlot, marks: ChartOf["marks"] = []): void {
  plot.over.querySelectorAll(".mark").forEach((x) => x.remove());
  // An event after the last sample waits at the right edge.
  const places = marks.map(({ at }) => Math.min(plot.valToPos(at, "x"), plot.over.clientWidth));
  let unlabelled = 0;
  places.forEach((left, i) => {
    if (left < 0) return;
    const mark = Object.assign(document.createElement("i"), { className: "mark", title: marks[i]?.text });
    mark.style.right = `${plot.over.clientWidth - left}px`;
    if ((places[i + 1] ?? Infinity) - left < markWidth) unlabelled++;
    else [mark.textContent, unlabelled] = [unlabelled > 0 ? `${i + 1 - unlabelled}–${i + 1}` : `${i + 1}`, 0];
    plot.over.append(mark);
  });
}

function options(box: HTMLElement, shown: { current: ChartOf }): uPlot.Options {
  const { lines, readings } = shown.current;
  const style = getComputedStyle(box);
  const colour = (name: string) => style.getPropertyValue(name).trim();
  const figure = readings ? precise : short;
  const axis = {
    stroke: colour("--muted"), font: "11px system-ui", ticks: { show: false },
    grid: { stroke: colour("--line"), width: 1 },
  };
  return {
    width: box.clientWidth, height, padding: [8, 18, 0, 0],
    hooks: { draw: [(plot) => drawMarks(plot, shown.current.marks)] },
    cursor: { points: { size: 6 }, drag: { x: false, y: false }, sync: { key: "time" } },
    scales: {
      // A broker that has just begun has little to show, so the axis grows up to the span.
      x: {
        // uPlot's own limits lie 1,000 days apart if there is one value.
        range: () => {
          const { at, span = Infinity } = shown.current;
          const first = at[0] ?? 0, last = at[at.length - 1] ?? 0;
          return [last - Math.min(span, Math.max(last - first, 300)), last];
        },
      },
      y: readings ? {} : { range: (_, __, max) => [0, max > 0 ? max * 1.1 : 1] },
    },
    axes: [
      { ...axis, size: 26, space: 70,
        values: (_, all, __, ___, step) => all.map((x) => tick(x, step)) },
      { ...axis, size: (_, labels) => axisWidth(labels), values: (_, all) => all.map(figure) }],
    series: [
      { label: t("chart.time"), value: (plot, x) => clock((x ?? latest(plot, 0) ?? 0) * 1000) },
      ...lines.map((x, i) => ({
        label: x.label, stroke: colour(x.colour ?? `--line-${i % colours + 1}`), width: 1.5,
        // uPlot marks points while they are few, without which a single reading is invisible.
        spanGaps: readings, points: readings ? { size: 4 } : { show: false },
        value: (plot: uPlot, y: number | null, line: number, place: number | null) => {
          const told = place === null ? latest(plot, line) : y;
          return told == null ? "–" : figure(told);
        },
      }))],
  };
}

export function Chart(chart: ChartOf) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const shown = useRef(chart);
  shown.current = chart;
  const data = () =>
    [shown.current.at, ...shown.current.lines.map((x) => x.values)] as uPlot.AlignedData;
  const [{ Plot, failed }, set] = useState<{ Plot?: typeof uPlot; failed?: boolean }>({});
  useEffect(() => {
    import("uplot").then((it) => set({ Plot: it.default }), () => set({ failed: true }));
  }, []);
  useEffect(() => {
    const box = place.current;
    if (!box || !Plot) return;
    const made = plot.current = new Plot(options(box, shown), data(), box);
    const size = new ResizeObserver(() => made.setSize({ width: box.clientWidth, height }));
    size.observe(box);
    return () => {
      size.disconnect();
      made.destroy();
      plot.current = undefined;
    };
  }, [Plot, dark.use(), language.use(), chart.readings, chart.lines.map((x) => x.label).join()]);
  useEffect(() => plot.current?.setData(data()), [chart.at, chart.lines]);
  return (
    <figure>
      <figcaption>{chart.title}</figcaption>
      {failed
        && <Failure error={new Error(t("error.not_loaded"))} again={() => location.reload()} />}
      <div ref={place} />
    </figure>
  );
}

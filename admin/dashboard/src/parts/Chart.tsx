// Lines over time.

import { useEffect, useRef } from "preact/hooks";
import type uPlot from "uplot";
import { dark } from "../settings";
import { clock, short, t } from "../texts";

export interface ChartOf {
  /** The library, which is fetched when a page has something to draw. */
  library: typeof uPlot;
  title: string;
  /** Seconds that are shown, at most. */
  span: number;
  /** Seconds since 1970, one for each value. */
  at: number[];
  lines: { label: string; values: (number | null)[]; colour: string }[];
}

/** What is told of a line while no pointer is on the chart. */
const latest = (of: uPlot, line: number) => of.data[line]?.[of.data[0].length - 1];

export function Chart({ library: Plot, title, span, at, lines }: ChartOf) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>();
  const data = [at, ...lines.map((x) => x.values)] as uPlot.AlignedData;
  const colours = dark.use();
  const shown = useRef(span);
  shown.current = span;
  const labels = lines.map((x) => x.label).join();
  useEffect(() => {
    const box = place.current;
    if (!box) return;
    const style = getComputedStyle(box);
    const colour = (name: string) => style.getPropertyValue(name).trim();
    const axis = {
      stroke: colour("--muted"), font: "11px system-ui", ticks: { show: false },
      grid: { stroke: colour("--line"), width: 1 },
    };
    plot.current = new Plot({
      width: box.clientWidth, height: 150, padding: [8, 18, 0, 0],
      cursor: { points: { size: 6 }, drag: { x: false, y: false }, sync: { key: "time" } },
      scales: {
        // All of it, or what there is: a broker that has just begun has little to show.
        x: { range: (_, min, max) => [max - Math.min(shown.current, Math.max(max - min, 300)), max] },
        y: { range: (_, __, max) => [0, max > 0 ? max * 1.1 : 1] },
      },
      axes: [
        { ...axis, size: 26, values: (_, all) => all.map((x) => clock(x * 1000, false).slice(-5)) },
        { ...axis, size: 48, values: (_, all) => all.map((x) => short(x)) }],
      series: [
        { label: t("chart.time"), value: (of, x) => clock((x ?? latest(of, 0) ?? 0) * 1000) },
        ...lines.map((x) => ({
          label: x.label, stroke: colour(x.colour), width: 1.5, points: { show: false },
          value: (of: uPlot, y: number | null, line: number, place: number | null) => {
            const told = place === null ? latest(of, line) : y;
            return told == null ? "–" : short(told);
          },
        }))],
    }, data, box);
    const size = new ResizeObserver(() => plot.current?.setSize({ width: box.clientWidth, height: 150 }));
    size.observe(box);
    return () => {
      size.disconnect();
      plot.current?.destroy();
    };
  }, [colours, labels]);
  useEffect(() => plot.current?.setData(data), [at]);
  return <figure><figcaption>{title}</figcaption><div ref={place} /></figure>;
}

// Lines that keep coming: of the log, of a trace, messages. The newest is on top, so
// that nothing has to be scrolled after.

import { useCallback, useRef, useState } from "preact/hooks";
import { clock, moment } from "../texts";

export type Line = Record<string, unknown>;

/** Keeps the last lines; a burst is drawn once. */
export function useLines(most = 500): [lines: Line[], add: (...more: Line[]) => void, clear: () => void] {
  const kept = useRef<Line[]>([]);
  const waiting = useRef(false);
  const [, draw] = useState({});
  const add = useCallback((...more: Line[]) => {
    kept.current = [...more.reverse(), ...kept.current].slice(0, most);
    if (waiting.current) return;
    waiting.current = true;
    setTimeout(() => {
      waiting.current = false;
      draw({});
    }, 100);
  }, []);
  const clear = useCallback(() => {
    kept.current = [];
    draw({});
  }, []);
  return [kept.current, add, clear];
}

const text = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value));

/** @param first  fields that are shown in front, without their names. */
export function Lines({ of, first }: { of: Line[]; first: string[] }) {
  return (
    <ol class="lines">
      {of.map((line) => {
        const at = moment(line.time as string | undefined);
        return (
          <li class={`${line.level ?? ""}`}>
            <time>{at === undefined ? "" : clock(at)}</time>{" "}
            {first.filter((name) => line[name] !== undefined).map((name) => <b class={name}>{text(line[name])} </b>)}
            {Object.entries(line).filter(([name]) => name !== "time" && !first.includes(name))
              .map(([name, value]) => <span><i>{name}</i>={text(value)} </span>)}
          </li>
        );
      })}
    </ol>
  );
}

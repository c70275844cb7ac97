// An answer of the server in a component, asked for again while somebody looks.

import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { call, CallError } from "./api";

export interface Answer<T> {
  /** The last good one, also while the server does not answer. */
  value: T | undefined;
  error: Error | undefined;
  again: () => void;
  /** With what a change has answered; an older question that is under way is dropped. */
  replace: (value: T) => void;
}

/** @param to     path and query; undefined: nothing is asked.
 *  @param every  milliseconds between an answer and the next question; 0: once.
 *  @param load   replaces the plain GET of `to`. */
export function useAnswer<T>(to: string | undefined, every = 0, load?: (signal: AbortSignal) => Promise<T>): Answer<T> {
  const [got, setGot] = useState<{ to?: string; value?: T; error?: Error }>({});
  const [turn, setTurn] = useState(0);
  const latest = useRef(got);
  latest.current = got;
  useEffect(() => {
    if (to === undefined) return;
    const stop = new AbortController();
    let timer = 0;
    let asked = 0;
    let isRefused = false;
    const ask = async () => {
      if (isRefused) return;
      const mine = ++asked;
      // Nobody sees a page in the background: it repeats its question when it is shown again.
      if (!document.hidden || every === 0) {
        try {
          const value = await (load?.(stop.signal) ?? call<T>("GET", to, undefined, stop.signal));
          setGot({ to, value });
        } catch (error) {
          if (stop.signal.aborted) return;
          setGot({ ...(latest.current.to === to ? latest.current : {}), to, error: error as Error });
          // Each further refusal would be an entry of the audit log.
          isRefused = error instanceof CallError && error.status === 403;
        }
      }
      if (every > 0 && mine === asked && !stop.signal.aborted) timer = setTimeout(ask, every);
    };
    void ask();
    const shown = () => {
      if (document.hidden || every === 0) return;
      clearTimeout(timer);
      void ask();
    };
    document.addEventListener("visibilitychange", shown);
    return () => {
      stop.abort();
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", shown);
    };
  }, [to, every, turn]);
  const again = useCallback(() => setTurn((x) => x + 1), []);
  const replace = (value: T) => {
    setGot({ to, value });
    again();
  };
  return { value: got.value, error: got.to === to ? got.error : undefined, again, replace };
}

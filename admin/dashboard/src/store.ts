// A value that parts of the page share, and learn of when it changes.

import { useEffect, useState } from "preact/hooks";

export interface Store<T> {
  get(): T;
  set(value: T): void;
  /** The value, in a component that is drawn again when it changes. */
  use(): T;
}

export function store<T>(value: T): Store<T> {
  const listeners = new Set<() => void>();
  const get = () => value;
  return {
    get,
    set(next) {
      value = next;
      for (const listener of [...listeners]) listener();
    },
    use() {
      const [, draw] = useState({});
      const drawn = value;
      useEffect(() => {
        const listener = () => draw({});
        listeners.add(listener);
        // It may have changed after the component was drawn, before this.
        if (value !== drawn) listener();
        return () => void listeners.delete(listener);
      }, []);
      return get();
    },
  };
}

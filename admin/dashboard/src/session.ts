// Who is logged in. What proves it lives as long as this tab and goes out as a header
// only, so an address that somebody copies is worth nothing without it.

import { store } from "./store";

export interface Session {
  /** The header Authorization. Empty: nobody logged in, and the server lets this
   * machine read. */
  proof: string;
  name: string;
  role: string;
  /** Whether the server shows message payloads to this session. */
  payloads?: boolean;
}

const place = "troupe.session";

function stored(): Session | undefined {
  try {
    const read = JSON.parse(sessionStorage.getItem(place) ?? "null") as Session | null;
    return read && typeof read.proof === "string" ? read : undefined;
  } catch {
    return undefined;
  }
}

/** undefined: not known yet whether one has to log in; null: one has to. */
export const session = store<Session | null | undefined>(stored());

export function begin(next: Session): void {
  try {
    // A token ends by itself; the secret of a key does not, and is never stored.
    if (next.proof.startsWith("Bearer ")) sessionStorage.setItem(place, JSON.stringify(next));
  } catch {
    // It holds until the page is loaded again.
  }
  session.set(next);
}

export function end(): void {
  try {
    sessionStorage.removeItem(place);
  } catch {
    // Nothing was stored then.
  }
  session.set(null);
}

/** Whether the person may change anything. The server decides; this only hides
 * what it would refuse. */
export function mayChange(): boolean {
  return session.get()?.role === "administrator";
}

export function seesPayloads(): boolean {
  return mayChange() || session.get()?.payloads === true;
}

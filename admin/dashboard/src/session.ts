// Who is logged in. The token is shared by the tabs of this browser and goes out as a
// header only, so an address that somebody copies is worth nothing without it.

import type { Reply } from "./replies";
import { store } from "./store";

export interface Session {
  /** The header Authorization. Empty: nobody logged in, and the server lets this
   * machine read. */
  proof: string;
  name: string;
  /** The readable name of a user who has come through single sign-on. */
  displayName?: string;
  /** Without the prefix that names a tenant. */
  role: string;
  /** The tenant to which the role is limited. */
  tenant?: string;
  /** Whether the server shows message payloads to this session. */
  payloads?: boolean;
  /** The scopes of an API key that lists any. */
  scopes?: string[];
  /** Whether the user has a password here, and not in a directory. */
  local?: boolean;
  /** When the token expires, in milliseconds since 1970. */
  expiresAt?: number;
  /** In milliseconds since 1970. */
  passwordExpiresAt?: number;
  /** The server allows nothing but changing the password. */
  passwordExpired?: boolean;
}

// A proxy may serve several brokers below one origin, and none may get another's token.
const place = `troupe.session${new URL(".", location.href).pathname}`;

function stored(): Session | undefined {
  try {
    const read = JSON.parse(localStorage.getItem(place) ?? "null") as Session | null;
    // The broker would refuse an expired token, and audit each request with it.
    return read && typeof read.proof === "string" && Date.now() < (read.expiresAt ?? Infinity) ? read : undefined;
  } catch {
    return undefined;
  }
}

/** undefined: not known yet whether one has to log in; null: one has to. */
export const session = store<Session | null | undefined>(stored());

/** Whether a dashboard user is logged in, and not an API key. */
export function isUser(): boolean {
  return session.get()?.proof.startsWith("Bearer ") === true;
}

// Another tab has logged in or out. A tab that uses an API key keeps it.
addEventListener("storage", (event) => {
  if ((event.key === place || event.key === null) && (isUser() || !session.get()?.proof))
    session.set(stored() ?? null);
});

export function begin(next: Session): void {
  try {
    // A token ends by itself; the secret of a key does not, and is never stored.
    if (next.proof.startsWith("Bearer ")) localStorage.setItem(place, JSON.stringify(next));
  } catch {
    // It holds until the page is loaded again.
  }
  session.set(next);
}

export function end(): void {
  try {
    if (stored()?.proof === session.get()?.proof) localStorage.removeItem(place);
  } catch {
    // Nothing was stored then.
  }
  session.set(null);
}

/** Splits a role such as `ns:north::viewer`. */
export function splitRole(text: string): Pick<Session, "role" | "tenant"> {
  const parts = /^ns:(.+)::(\w+)$/.exec(text);
  return { role: parts?.[2] ?? text, tenant: parts?.[1] };
}

/** The session for the answer to a login. */
export function sessionOf(answer: Reply<"POST /login">): Session {
  const seconds = answer.password_expire_in_seconds;
  return {
    proof: `Bearer ${answer.token}`, name: answer.username ?? "", displayName: answer.display_name, ...splitRole(answer.role),
    payloads: answer.payloads, local: answer.backend === "local",
    expiresAt: answer.expires_in && Date.now() + answer.expires_in * 1000,
    ...(seconds === undefined ? {} : { passwordExpiresAt: Date.now() + seconds * 1000, passwordExpired: seconds <= 0 }),
  };
}

/** Undefined for the head office. */
export function ownTenant(): string | undefined {
  return session.get()?.tenant;
}

/** Whether the person may change anything. The server decides; this only hides
 * what it would refuse. */
export function mayChange(): boolean {
  return session.get()?.role === "administrator";
}

export function seesPayloads(): boolean {
  return mayChange() || session.get()?.payloads === true;
}

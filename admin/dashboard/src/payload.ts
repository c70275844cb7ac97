// What clients send, made readable: text as text, other bytes in hex.

/** @param base64  as the API has payloads that may be anything. */
export function payloadText(base64: string): string {
  let raw: string;
  try {
    raw = atob(base64);
  } catch {
    return base64;
  }
  const all = Uint8Array.from(raw, (x) => x.charCodeAt(0));
  try {
    // The server may have cut it within a character.
    return new TextDecoder("utf-8", { fatal: true }).decode(all, { stream: true });
  } catch {
    return [...all.subarray(0, 256)].map((x) => x.toString(16).padStart(2, "0")).join(" ")
      + (all.length > 256 ? " …" : "");
  }
}

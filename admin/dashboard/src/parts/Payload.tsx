// What clients send, shown exactly: text as text, and all other bytes in hex.

import { useMemo, useState } from "preact/hooks";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { Failure } from "./Notice";

/** A page of a list stays small even if its payloads are large. */
const START_LENGTH = 400;
/** A browser draws these as boxes or not at all. */
const UNSEEN = /(?![\t\n\r])[\p{Cc}\uFEFF]/u;

const bytesOf = (payload: string, encoding: string): Uint8Array => (
  encoding === "base64" ? Uint8Array.from(atob(payload), (x) => x.charCodeAt(0)) : new TextEncoder().encode(payload));

/** @param isCut  the bytes may end within a character */
function textOf(all: Uint8Array, isCut: boolean): string | undefined {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(all, { stream: isCut });
    return UNSEEN.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** @param limit  the most bytes that the server was asked for */
export function Payload({ of = "", encoding = "base64", limit = Infinity }: { of?: string; encoding?: string; limit?: number }) {
  const [isWhole, widen] = useState(false);
  const { shown, isHex, hasMore, isCut } = useMemo(() => {
    const all = bytesOf(of, encoding);
    const text = textOf(all, all.length >= limit);
    const most = isWhole ? Infinity : text === undefined ? START_LENGTH / 4 : START_LENGTH;
    return {
      shown: text?.slice(0, most) ?? Array.from(all.slice(0, most), (x) => x.toString(16).padStart(2, "0")).join(" "),
      isHex: text === undefined, hasMore: (text ?? all).length > most, isCut: all.length >= limit,
    };
  }, [of, encoding, isWhole]);
  return (
    <>
      {isHex && <><small class="zero">{t("payload.hex")}</small>{" "}</>}
      <code class="payload">{shown}{(hasMore || isCut) && "…"}</code>
      {hasMore && <>{" "}<button type="button" class="quiet" onClick={() => widen(true)}>{t("payload.whole")}</button></>}
    </>
  );
}

function Loaded({ from }: { from: string }) {
  const { value, error } = useAnswer<{ payload?: string }>(from);
  return error ? <Failure error={error} /> : value ? <Payload of={value.payload} /> : <>…</>;
}

/** A button that loads the payload of a row.
 * @param version  changes when the row has another payload */
export function PayloadOnRequest({ from, version }: { from: string; version?: string }) {
  const [isOpen, open] = useState(false);
  return isOpen ? <Loaded key={version} from={from} />
    : <button type="button" class="quiet" onClick={() => open(true)}>{t("payload.show")}</button>;
}

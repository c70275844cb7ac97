// Files that are not UTF-8, and the offer to read them as GB18030, which Chinese Excel writes.

import { t } from "../texts";

export class NotUtf8 extends Error {
  constructor(file: File, line: number | string) {
    super(t("encoding.not_utf8", { name: file.name, line: `${line}` }));
  }
}

/** Returns the error of an upload, as a `NotUtf8` if the broker asks for the file's encoding. */
export function uploadError(error: Error, file: File): Error {
  const line = /^line (\d+) is not valid UTF-8; .*\?encoding=/.exec(error.message)?.[1];
  return line ? new NotUtf8(file, line) : error;
}

/** Decodes a file that travels inside JSON, as the broker would: a byte order mark decides first.
 * @throws NotUtf8 if `encoding` may help, or another error with the line. */
export async function textOf(file: File, encoding = "utf-8"): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const marked = { "239,187": "utf-8", "255,254": "utf-16le", "254,255": "utf-16be" }[`${bytes.subarray(0, 2)}`];
  const chosen = marked ?? encoding;
  try {
    return new TextDecoder(chosen, { fatal: true }).decode(bytes);
  } catch {
    const line = new TextDecoder(chosen).decode(bytes).split("\n").findIndex((x) => x.includes("\uFFFD")) + 1;
    throw !marked && chosen === "utf-8" ? new NotUtf8(file, line)
      : new Error(t("encoding.invalid", { name: file.name, line: `${line}`, encoding: chosen.toUpperCase() }));
  }
}

export function ReadAsGb18030({ act }: { act: (form: HTMLFormElement | null) => void }) {
  return <p><button type="button" onClick={(event) => act(event.currentTarget.form)}>{t("encoding.gb18030")}</button></p>;
}

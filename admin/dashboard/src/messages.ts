// Translates what the broker says in English: errors, reasons and the help of settings. The English
// dashboard replaces only the advice that is meant for the API or the command line.

import { language, messagePatterns, type Language } from "./settings";

interface Pattern {
  /** The English text around its values. */
  pieces: string[];
  /** Empty for a clause that is left out. */
  replacement: string;
}

/** Longer texts quote a user's data, and are not worth the search. */
const LENGTH_MAX = 2_000;
const separators: Record<Language, string>[] = [{ en: "; ", zh: "；" }, { en: ": ", zh: "：" }];

const patterns: Partial<Record<Language, Pattern[]>> = {};

/** The most specific pattern comes first. */
function allPatterns(): Pattern[] {
  return patterns[language.get()] ??= Object.entries(messagePatterns[language.get()])
    .map(([english, replacement]) => ({ pieces: english.split("{}"), replacement }))
    .sort((a, b) => b.pieces.join("").length - a.pieces.join("").length);
}

/** The values of the text, if it fits the pattern. Each ends where the next piece first occurs. */
function valuesIn(text: string, [first = "", ...rest]: string[]): string[] | undefined {
  if (!text.startsWith(first)) return undefined;
  const values: string[] = [];
  let at = first.length;
  for (const [i, piece] of rest.entries()) {
    const end = i === rest.length - 1 ? text.length - piece.length : text.indexOf(piece, at + 1);
    if (end <= at || !text.startsWith(piece, end)) return undefined;
    values.push(text.slice(at, end));
    at = end + piece.length;
  }
  return at === text.length ? values : undefined;
}

/** Fills `{}` with the next value, and `{2}` with the second one. Only a value at `{+}` or `{2+}`
 * is the broker's own text. The others are names and the like, which stay as they are. */
function filled(replacement: string, values: string[]): string {
  let next = 0;
  return replacement.replace(/\{(\d?)(\+?)\}/g, (_, number: string, isText: string) => {
    const value = values[number ? Number(number) - 1 : next++] ?? "";
    return isText ? translate(value) : value;
  });
}

/** Whether the values are more than pieces of another sentence that happens to fit. */
function areValues(values: string[], pieces: string[]): boolean {
  // A value does not reach into another clause.
  if (values.some((x) => /[;:] /.test(x) && !(x in messagePatterns[language.get()]))) return false;
  const [first = ""] = values;
  // `check {}` is no translation of "check the disk".
  if (/^(the )?\w+ \{\}$/.test(pieces.join("{}"))) return /^("[^"]*"|\S+)$/.test(first);
  // `{} is missing` is no translation of the end of a longer sentence.
  return pieces[0] !== "" || /^(\S+ )?("[^"]*"|\S+)$/.test(first) || translate(first) !== first;
}

/** A text that no pattern covers is translated clause by clause. */
function translate(text: string): string {
  for (const { pieces, replacement } of allPatterns()) {
    const values = valuesIn(text, pieces);
    if (values && areValues(values, pieces)) return filled(replacement, values);
  }
  for (const separator of separators) {
    const at = text.indexOf(separator.en);
    if (at < 0) continue;
    const clauses = [text.slice(0, at), text.slice(at + separator.en.length)];
    const translated = clauses.map(translate);
    return translated.join("") === clauses.join("") ? text : translated.filter(Boolean).join(separator[language.get()]);
  }
  return text;
}

/** The text in the chosen language. What no pattern covers, such as the words of another server,
 * stays as it is. */
export function serverText(text: string | null | undefined): string {
  if (!text) return "";
  return text.length <= LENGTH_MAX ? translate(text) : text;
}

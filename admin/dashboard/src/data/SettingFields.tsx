// Forms that are made from declarations of settings, and what is read from them.

import { parseLongIntegers } from "../devices/json";
import { serverText } from "../messages";
import { FieldInput, read, type Field } from "../parts/Dialog";
import { known, t } from "../texts";
import type { Json, Setting } from "./types";

const valueAt = (of: unknown, name: string) =>
  name.split(".").reduce((at, part) => (at as Json | undefined)?.[part], of);

function setAt(into: Json, [first = "", ...rest]: string[], value: unknown): void {
  if (rest.length === 0) into[first] = value;
  else if (typeof into[first] === "object") setAt(into[first] = { ...into[first] as Json }, rest, value);
  else if (value !== undefined) setAt(into[first] = {}, rest, value);
}

/** What its field holds at first. */
function shown(setting: Setting, of: Json): string | boolean {
  const value = valueAt(of, setting.name) ?? setting.default;
  if (setting.type === "boolean") return value === true;
  if (value === undefined || value === null) return "";
  if (setting.type === "texts" && Array.isArray(value)) return value.join("\n");
  return typeof value === "object" ? JSON.stringify(value) : `${value}`;
}

function parsed(setting: Setting, entered: string | boolean): unknown {
  const { type, name } = setting;
  if (typeof entered === "boolean") return entered;
  // An empty text is meant where it replaces a default.
  if (entered === "") return setting.default && (type === "text" || type === "text_template") ? "" : undefined;
  if (type === "integer" || (type === "duration" && /^\d+$/.test(entered))) return Number(entered);
  if (type === "texts") return entered.split("\n").filter((line) => line !== "");
  if (type !== "map" && type !== "any") return entered;
  try {
    return parseLongIntegers(entered);
  } catch (problem) {
    if (type === "any" && !/^\s*[[{]/.test(entered)) return entered;
    throw new Error(`${t("form.no_json", { name })} ${(problem as Error).message}`);
  }
}

function kindOf({ type, name }: Setting, value: string | boolean): Field["kind"] {
  if (type === "boolean") return "check";
  if (type === "secret") return "password";
  if (type === "integer") return "number";
  const long = /(^|\.)(sql|query|super_query|public_key|body|payload|write_syntax)$/.test(name) || `${value}`.includes("\n");
  return long || type === "texts" || type === "map" ? "area" : "text";
}

function fieldOf(setting: Setting, of: Json): Field {
  const { name, type, choices = [] } = setting;
  const own = name.replace(/^(parameters|resource_opts)\./, "");
  const value = shown(setting, of);
  const title = known(`setting.${own}`) ?? known(`setting.${own.split(".").pop()}`);
  return {
    name, value,
    kind: kindOf(setting, value),
    label: <>{title} {title?.toLowerCase().replace(" ", "") !== own && <code>{own}</code>}</>,
    help: setting.help ? <>{serverText(setting.help)}</> : undefined,
    optional: !setting.required,
    placeholder: type === "texts" ? t("form.lines") : type === "map" ? '{"name": "value"}' : undefined,
    options: choices.length > 0 ? [...new Set([`${value}`, ...choices])].map((x) => [x, x]) : undefined,
  };
}

/** `present` with what was changed in the form: all else keeps its exact value, or its default.
 * @param of       what the form was opened with
 * @param present  what is stored now, with the changes of colleagues
 * @throws Error that names the field */
export function readSettings(form: HTMLFormElement, settings: Setting[], of: Json, present = of): Json {
  const entered = read(form, settings.map((x) => fieldOf(x, of)));
  const made = { ...present };
  for (const x of settings) {
    const value = entered[x.name] ?? "";
    if (value !== shown(x, of)) setAt(made, x.name.split("."), parsed(x, value));
  }
  // A stored definition has `ssl.enable: false` by default, which must not cancel its first TLS setting.
  const hasTls = (its: Json) => settings.some((x) => x.name.startsWith("ssl.") && shown(x, its) !== shown(x, {}));
  if (!hasTls(present) && hasTls(made)) setAt(made, ["ssl", "enable"], true);
  return made;
}

/** Only what was changed in the form. An emptied field is an empty text or list. */
export function readChanges(form: HTMLFormElement, settings: Setting[], of: Json): Json {
  const entered = read(form, settings.map((x) => fieldOf(x, of)));
  const made = {};
  for (const x of settings) {
    const value = entered[x.name] ?? "";
    if (value !== shown(x, of)) setAt(made, x.name.split("."), parsed(x, value) ?? (x.type === "texts" ? [] : ""));
  }
  return made;
}

export function SettingFields({ settings, of }: { settings: Setting[]; of: Json }) {
  return <>{settings.map((x) => <FieldInput key={x.name} field={fieldOf(x, of)} />)}</>;
}

/** The basic settings, followed by the others and by those of OAuth2 in sections that are folded. */
export function FoldedFields({ settings, isBasic, of }: { settings: Setting[]; isBasic: (x: Setting) => boolean; of: Json }) {
  const oauth2 = settings.filter((x) => x.name.startsWith("oauth2."));
  const others = settings.filter((x) => !oauth2.includes(x));
  return (
    <>
      <SettingFields settings={others.filter(isBasic)} of={of} />
      <details>
        <summary>{t("form.more")}</summary>
        <SettingFields settings={others.filter((x) => !isBasic(x))} of={of} />
      </details>
      {oauth2.length > 0 && (
        <details open={valueAt(of, "oauth2.enable") === true}>
          <summary>{t("form.oauth2")}</summary>
          <SettingFields settings={oauth2} of={of} />
        </details>
      )}
    </>
  );
}

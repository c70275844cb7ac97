// The form of a schema, with the files that a Protobuf schema imports.

import { useRef, useState } from "preact/hooks";
import { call, path, replace } from "../api";
import { changesIn, Choice, Dialog, FieldInput, read, type Entered, type Field } from "../parts/Dialog";
import { NotUtf8, ReadAsGb18030, textOf } from "../parts/Encoding";
import { t } from "../texts";
import type { Schema } from "./types";

type Imports = Record<string, string>;

/** A browser hides the folder of a file, so a file replaces the one stored path that ends with its name. */
async function withChosenFiles(kept: Imports, form: HTMLFormElement, decode: (file: File) => Promise<string>): Promise<Imports> {
  const imports = { ...kept };
  for (const file of Array.from(form.querySelector<HTMLInputElement>("[name=imports]")?.files ?? [])) {
    const [known, other] = Object.keys(kept).filter((x) => `/${x}`.endsWith(`/${file.name}`));
    if (other) throw new Error(t("schema.import_ambiguous", { name: file.name }));
    imports[known ?? file.name] = await decode(file);
  }
  return imports;
}

const definitionOf = ({ type, source, description, imports }: Schema) => ({ type, source, description, imports });

export function SchemaDialog({ of, done, close }: { of?: Schema; done: () => void; close: () => void }) {
  const [type, setType] = useState<string>(of?.type ?? "json");
  const [kept, keep] = useState<Imports>(of?.imports ?? {});
  const fields: Field[] = [
    ...(of ? [] : [{ name: "name", label: "setting.name", placeholder: "reading" } as const]),
    { name: "source", label: "schema.source", kind: "area", rows: 10, value: of?.source,
      placeholder: '{"type": "object", "required": ["temp"]}' },
    { name: "description", label: "setting.description", optional: true, value: of?.description },
  ];
  const [refused, refuse] = useState<File>();
  const encodings = useRef(new WeakMap<File, string>());
  const decode = (file: File) => textOf(file, encodings.current.get(file)).catch((problem: unknown) => {
    if (problem instanceof NotUtf8) refuse(file);
    throw problem;
  });
  const save = async (_: Entered, form: HTMLFormElement) => {
    refuse(undefined);
    const imports = type === "protobuf" ? await withChosenFiles(kept, form, decode) : undefined;
    const entered = read(form, fields);
    const change = (present: Schema) => ({
      ...definitionOf(present), ...changesIn(entered, fields), ...type !== of?.type && { type },
      ...JSON.stringify(imports ?? {}) !== JSON.stringify(of?.imports ?? {}) && { imports } });
    await (of ? replace(path`schema_registry/${of.name}`, change) : call("POST", "schema_registry", { ...entered, type, imports }));
    done();
  };
  const remove = (name: string) => keep(Object.fromEntries(Object.entries(kept).filter(([x]) => x !== name)));
  return (
    <Dialog title={of?.name ?? t("schema.add")} wide button={t("act.keep")} close={close} act={save}>
      <Choice label="resource.type" value={type} choose={setType}
        options={[["json", "JSON Schema"], ["avro", "Avro"], ["protobuf", "Protobuf"]]} />
      {fields.map((field) => <FieldInput key={field.name} field={field} />)}
      {type === "protobuf" && (
        <>
          <label class="field">
            <span>{t("schema.imports")}</span>
            <input type="file" name="imports" accept=".proto" multiple onChange={() => refuse(undefined)} />
            <small>{t("schema.imports_help")}</small>
          </label>
          {refused && <ReadAsGb18030 act={(form) => {
            encodings.current.set(refused, "gb18030");
            form?.requestSubmit();
          }} />}
          {Object.keys(kept).map((name) => (
            <p key={name}><code>{name}</code> <button type="button" class="quiet" onClick={() => remove(name)}>{t("act.delete")}</button></p>
          ))}
        </>
      )}
    </Dialog>
  );
}

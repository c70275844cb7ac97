// Creates and changes a listener on all nodes.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { readChanges, SettingFields } from "../data/SettingFields";
import type { Json, Setting } from "../data/types";
import { Choice, Dialog } from "../parts/Dialog";
import { Empty, Failure } from "../parts/Notice";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { nameIn, useHelp, type Declared, type Schema, type Translate } from "./schema";
import { choicesOf } from "./SettingInput";

const types = ["tcp", "ssl", "ws", "wss", "unix"];

const tls: Setting[] = [
  { name: "ssl_options.certfile", type: "text" },
  { name: "ssl_options.keyfile", type: "text" },
  { name: "ssl_options.password", type: "secret" },
  { name: "ssl_options.verify", type: "text", default: "verify_none", choices: ["verify_none", "verify_peer"] },
  { name: "ssl_options.cacertfile", type: "text" },
  { name: "ssl_options.fail_if_no_peer_cert", type: "boolean" },
];

/** What has to be right before the listener opens. */
const basicSettings = (type: string): Setting[] => [
  { name: "bind", type: "text", required: true },
  { name: "enable", type: "boolean", default: true },
  { name: "enable_authn", type: "boolean", default: true },
  { name: "max_connections", type: "any", default: "infinity" },
  ...(type === "ssl" || type === "wss" ? tls : []),
  ...(type.startsWith("ws") ? [{ name: "websocket.mqtt_path", type: "text", default: "/mqtt" } as const] : []),
];

export function NewListener({ done, close }: { done: () => void; close: () => void }) {
  const [type, choose] = useState("tcp");
  const settings: Setting[] = [{ name: "name", type: "text", required: true }, ...basicSettings(type)];
  return (
    <Dialog wide title={t("listener.add")} button={t("act.keep")} close={close}
      act={(_, form) => call("POST", "listeners", { ...readChanges(form, settings, {}), type }).then(done)}>
      <p class="help">{t("listener.add_help")}</p>
      <Choice label="resource.type" value={type} options={types.map((x) => [x, x])} choose={choose} />
      <SettingFields settings={settings} of={{}} />
    </Dialog>
  );
}

function fieldFrom(of: Declared, name: string, translate: Translate): Setting {
  const help = translate(of.help).replaceAll("`", "");
  if (of.type === "boolean" && !of.none) return { name, help, type: "boolean" };
  if (of.type === "list of texts") return { name, help, type: "texts" };
  if (of.type === "string") return { name, help, type: of.secret ? "secret" : "text" };
  // Limits take a number or a word, which the broker checks.
  return { name, help, type: "any", choices: choicesOf(of) };
}

/** It sends only the changed settings, so the others keep following each node's file. */
export function EditListener({ id, done, close }: { id: string; done: () => void; close: () => void }) {
  const { value, error } = useAnswer<Json>(path`listeners/${id}`);
  const schema = useAnswer<Schema>("configs_schema");
  const translate = useHelp();
  const section = `listeners.${id.replace(":", ".")}`;
  const all = (schema.value?.settings ?? []).filter((x) => x.key.startsWith(`${section}.`))
    .map((x) => fieldFrom(x, nameIn(section, x.key), translate));
  const basic = basicSettings(id.split(":")[0] ?? "").map((x) => ({ ...x, help: all.find(({ name }) => name === x.name)?.help }));
  const further = all.filter(({ name }) => !basic.some((x) => x.name === name));
  const failure = error ?? schema.error;
  const save = async (form: HTMLFormElement) => {
    if (value && schema.value) await call("PUT", path`listeners/${id}`, readChanges(form, [...basic, ...further], value));
    done();
  };
  return (
    <Dialog wide title={id} button={t("act.keep")} close={close} act={(_, form) => save(form)}>
      {failure ? <Failure error={failure} /> : !value || !schema.value ? <Empty>{t("wait")}</Empty> : (
        <>
          <p class="help">{t("listener.edit_help")}</p>
          <SettingFields settings={basic} of={value} />
          <details>
            <summary>{t("form.more")}</summary>
            <SettingFields settings={further} of={value} />
          </details>
        </>
      )}
    </Dialog>
  );
}

// The form that registers a device or changes one.

import { call, path } from "../api";
import { Dialog, type Entered, type Field } from "../parts/Dialog";
import { Failure } from "../parts/Notice";
import { ownTenant } from "../session";
import { t } from "../texts";
import { credentialField } from "./Credentials";
import { parseField } from "./json";
import { kindOptions, useKinds, type NewSecret } from "./parts";
import type { Device } from "./types";

/** Attributes are lines of the form `name=value`. JSON is used if such lines would lose something. */
function attributesText(attributes: Record<string, string> = {}): string {
  const pairs = Object.entries(attributes);
  const plain = pairs.every((pair) => !/^$|[={]/.test(pair[0]) && pair.every((x) => x === x.trim() && !/[\r\n]/.test(x)));
  return plain ? pairs.map((pair) => pair.join("=")).join("\n") : JSON.stringify(attributes, null, 2);
}

function parseAttributes(text: string): unknown {
  if (text.trimStart().startsWith("{")) return parseField("client.attributes", text);
  return Object.fromEntries(text.split("\n").filter((line) => line.trim() !== "").map((line) => {
    const at = line.indexOf("=");
    if (at < 0) throw new Error(t("device.bad_attribute", { line }));
    return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
  }));
}

/** @param of     the device to change; undefined: a new one
 *  @param group  the path that a new device begins with */
export function DeviceDialog({ of, group, done, close }: {
  of?: Device; group?: string; done: (made: NewSecret) => void; close: () => void;
}) {
  const kinds = useKinds();
  const settings: Field[] = [
    { name: "kind", label: "device.kind", value: of?.kind, options: kindOptions(kinds.value),
      help: kinds.value?.data.length === 0 ? "devices.no_kinds" : undefined },
    { name: "group", label: "device.group", value: of?.group ?? group, optional: !ownTenant(), placeholder: "east/outlet-17" },
    { name: "gateway", label: "device.gateway", value: of?.gateway ?? "", optional: true, help: "device.gateway_help" },
    { name: "attributes", label: "client.attributes", kind: "area", value: attributesText(of?.attributes), optional: true,
      help: "device.attributes_help" },
  ];
  const save = async ({ name, type, attributes, ...entered }: Entered) => {
    const body = { ...entered, attributes: parseAttributes(`${attributes}`) };
    done(await (of ? call<NewSecret>("PUT", path`devices/${of.name}`, { ...body, version: of.version })
      : call<NewSecret>("POST", "devices", { ...body, name, credential: { type: type || undefined } })));
  };
  return (
    <Dialog title={of?.name ?? t("device.add")} button={t("act.keep")} close={close} act={save}
      fields={of ? settings : [{ name: "name", label: "key.name", help: "device.name_help" }, ...settings, credentialField(true)]}>
      {of && <p>{t("device.edit_help")}</p>}
      {kinds.error && <Failure error={kinds.error} again={kinds.again} />}
    </Dialog>
  );
}

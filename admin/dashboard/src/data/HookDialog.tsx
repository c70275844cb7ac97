// Creates and changes a hook server.

import { call, path, replace } from "../api";
import { Dialog } from "../parts/Dialog";
import type { RowOf } from "../replies";
import { t } from "../texts";
import { readSettings, SettingFields } from "./SettingFields";
import type { Setting } from "./types";

export type HookServer = RowOf<"GET /exhooks">;

const name: Setting = { name: "name", type: "text", required: true };

const basic: Setting[] = [
  { name: "url", type: "text", required: true },
  { name: "failed_action", type: "text", default: "deny", choices: ["deny", "ignore"] },
  { name: "request_timeout", type: "duration", default: "5s" },
  { name: "enable", type: "boolean", default: true },
];

const further: Setting[] = [
  { name: "position", type: "text", default: "last", choices: ["first", "before_acl_file", "last"] },
  { name: "check_wills", type: "boolean", default: true },
  { name: "allow_lower_qos", type: "boolean" },
  { name: "outage_timeout", type: "duration", default: "5m" },
  { name: "pool_size", type: "integer" },
  { name: "inflight_max", type: "integer" },
  { name: "queue_max", type: "integer" },
  { name: "ssl.verify", type: "text", default: "verify_peer", choices: ["verify_peer", "verify_none"] },
  ...["cacertfile", "certfile", "keyfile", "server_name_indication"].map((x): Setting => ({ name: `ssl.${x}`, type: "text" })),
];

/** @param of  missing for a new server. Its settings that the form lacks are kept. */
export function HookDialog({ of, done, close }: { of?: HookServer; done: () => void; close: () => void }) {
  const first = of ? basic : [name, ...basic];
  const save = async (form: HTMLFormElement) => {
    const all = [...first, ...further];
    await (of ? replace<HookServer>(path`exhooks/${of.name}`, (present) => readSettings(form, all, of, present))
      : call("POST", "exhooks", readSettings(form, all, {})));
    done();
  };
  return (
    <Dialog wide title={of?.name ?? t("hooks.add")} button={t("act.keep")} close={close} act={(_, form) => save(form)}>
      <p class="help">{t("hooks.form_help")}</p>
      <SettingFields settings={first} of={of ?? {}} />
      <details>
        <summary>{t("form.more")}</summary>
        <SettingFields settings={further} of={of ?? {}} />
      </details>
    </Dialog>
  );
}

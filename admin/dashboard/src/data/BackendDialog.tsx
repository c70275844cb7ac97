// Creates, changes and tests an authenticator or an ACL source.

import { useState } from "preact/hooks";
import { call, path, replace } from "../api";
import { Choice, Dialog } from "../parts/Dialog";
import { Empty, Failure } from "../parts/Notice";
import type { Reply, RowOf } from "../replies";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { Probe } from "./ResourceDialog";
import { FoldedFields, readSettings } from "./SettingFields";
import type { Json, Setting } from "./types";

/** A chain is named by its path in the API. */
export type Chain = "authentication" | "authorization/sources";
/** An authenticator has an id, and an ACL source has a type. The settings stand beside these. */
export type ChainLink = Partial<RowOf<"GET /authentication"> & Reply<"GET /authorization/sources">["sources"][number]>;

type BackendType = RowOf<`GET /${Chain}/types`>;

export const linkId = (x: ChainLink) => x.id ?? x.type ?? "";

/** The other settings are folded away. */
const isBasic = (x: Setting) => x.required
  || /^(ssl\.enable|dialect|server|database|username|password|method(\.type)?|body|filter|from|name_claim|audience|secret|algorithm|public_key|use_jwks|endpoint|password_hash_algorithm\.(name|salt_position))$/.test(x.name);

/** Without a body, an HTTP service would not learn who asks for what. */
const firstBodies: Record<string, Json> = {
  "password_based:http": { username: "${username}", password: "${password}" },
  http: { username: "${username}", clientid: "${clientid}", topic: "${topic}", action: "${action}" },
};

function newDefinition(chain: Chain, id: string): Json {
  const [mechanism, backend] = id.split(":");
  return { ...(chain === "authentication" ? { mechanism, backend } : { type: id }), body: firstBodies[id] };
}

export function BackendDialog({ chain, of, used, done, close }: {
  chain: Chain;
  /** Missing for a new back end. */
  of?: ChainLink;
  /** The ids in the chain, which has each type at most once. */
  used: string[];
  done: () => void;
  close: () => void;
}) {
  const { value, error } = useAnswer<BackendType[]>(`${chain}/types`);
  const [chosen, choose] = useState<string>();
  const types = (value ?? []).filter((x) => (of ? x.id === linkId(of) : x.id === chosen || !used.includes(x.id)));
  const type = types.find((x) => x.id === chosen) ?? types[0];
  const settings = type?.fields.filter((x) => x.name !== "enable") ?? [];
  const before = of ?? newDefinition(chain, type?.id ?? "");
  const save = async (form: HTMLFormElement) => {
    if (!type) throw new Error(t("backend.all_used"));
    const at = chain + path`/${type.id}`;
    await (of ? replace<Json>(at, (present) => readSettings(form, settings, before, present))
      : call("POST", chain, readSettings(form, settings, before)));
    done();
  };
  return (
    <Dialog wide title={of ? linkId(of) : t("backend.add")} button={t("act.keep")} close={close} act={(_, form) => save(form)}>
      {error && <Failure error={error} />}
      {type ? (
        <>
          <Choice label="resource.type" value={type.id} options={types.map((x) => [x.id, x.title])} choose={choose} />
          <div key={type.id}>
            <FoldedFields settings={settings} isBasic={isBasic} of={before} />
            <Probe ask={(form) => call("POST", `${chain}/test`, readSettings(form, settings, before))} />
          </div>
        </>
      ) : <Empty>{t(value ? "backend.all_used" : "wait")}</Empty>}
    </Dialog>
  );
}

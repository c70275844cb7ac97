// The credentials of a device. It can have two, so that one can be replaced without an outage.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { Act, type Entered, type Field } from "../parts/Dialog";
import { Empty } from "../parts/Notice";
import { Table } from "../parts/Table";
import { known, t } from "../texts";
import { SecretNotice, timeText, type NewSecret } from "./parts";
import type { Credential, Device } from "./types";

const CREDENTIALS_MAX = 2;

export const credentialField = (): Field => ({ name: "type", label: "credential.label", options: (
  ["secret", "certificate", "signed"] as const).map((type) => [type, t(`credential.type.${type}`)]) });

export function Credentials({ of: { name, credentials }, done }: { of: Device; done: () => void }) {
  const [secret, showSecret] = useState<NewSecret>();
  const at = path`devices/${name}/credentials`;
  const add = async ({ type, fingerprint }: Entered) => {
    const made = await call<{ secret?: string }>("POST", at, { type, fingerprint: fingerprint || undefined });
    showSecret({ name, secret: made.secret });
  };
  return (
    <>
      <SecretNotice of={secret} close={() => showSecret(undefined)} />
      {credentials.length === 0 ? <Empty>{t("credentials.none")}</Empty> : (
        <Table<Credential> id={(x) => x.id} label="credentials.title" rows={credentials} columns={[
          { title: "resource.type", kind: "wide", cell: (x) => known(`credential.type.${x.type}`) ?? x.type },
          { title: "credential.fingerprint", cell: (x) => x.fingerprint && <code>{x.fingerprint}</code> },
          { title: "device.created", cell: (x) => timeText(x.created_at) },
          { title: "", kind: "act", cell: (x) => (
            <Act label="act.remove" quiet danger title={t("credential.remove_ask", { name })} text={t("credential.remove_help")}
              act={() => call("DELETE", `${at}/${path`${x.id}`}`)} done={done} />) },
        ]} />
      )}
      {credentials.length < CREDENTIALS_MAX && (
        <div class="below">
          <Act label="credential.add" act={add} done={done} fields={[credentialField(),
            { name: "fingerprint", label: "credential.fingerprint", optional: true, help: "credential.fingerprint_help" }]} />
        </div>
      )}
    </>
  );
}

// The credentials of a device. It can have two, so that one can be replaced without an outage.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { Act, type Entered, type Field } from "../parts/Dialog";
import { Badge, Empty } from "../parts/Notice";
import { Table } from "../parts/Table";
import type { Reply } from "../replies";
import { known, t } from "../texts";
import { SecretNotice, timeText, type NewSecret } from "./parts";
import type { Credential, Device } from "./types";

const CREDENTIALS_MAX = 2;

/** Without a type, the broker makes the secret that suits the device's kind. */
export function credentialField(mayBeNone: boolean): Field {
  const options: [string, string][] = [["", t("credential.type.secret")], ["certificate", t("credential.type.certificate")]];
  if (mayBeNone) options.push(["none", t("credential.type.none")]);
  return { name: "type", label: "credential.label", optional: true, options };
}

export function Credentials({ of: { name, credentials }, done }: { of: Device; done: () => void }) {
  const [secret, showSecret] = useState<NewSecret>();
  const at = path`devices/${name}/credentials`;
  const add = async ({ type, fingerprint, rotate }: Entered) => {
    const made = await call<Reply<"POST /devices/{name}/credentials">>("POST", at,
      { type: type || undefined, fingerprint: fingerprint || undefined, rotate: rotate || undefined });
    showSecret({ name, secret: made.secret });
  };
  return (
    <>
      <SecretNotice of={secret} close={() => showSecret(undefined)} />
      {credentials.length === 0 ? <Empty>{t("credentials.none")}</Empty> : (
        <Table<Credential> id={(x) => x.id} label="credentials.title" rows={credentials} columns={[
          { title: "resource.type", kind: "wide", cell: (x) => (
            <>{known(`credential.type.${x.type}`) ?? x.type} {x.pending && <Badge tone="warn">{t("credential.pending")}</Badge>}</>) },
          { title: "credential.fingerprint", cell: (x) => x.fingerprint && <code>{x.fingerprint}</code> },
          { title: "device.created", cell: (x) => timeText(x.created_at) },
          { title: "", kind: "act", cell: (x) => (
            <Act label="act.remove" quiet danger title={t("credential.remove_ask", { name })} text={!x.pending && t("credential.remove_help")}
              impact={x.pending ? "one" : ["device delete-credential", { name }]} act={() => call("DELETE", `${at}/${path`${x.id}`}`)} done={done} />) },
        ]} />
      )}
      {credentials.filter((x) => !x.pending).length < CREDENTIALS_MAX && (
        <div class="below">
          <Act label="credential.add" act={add} done={done} fields={[credentialField(false),
            { name: "fingerprint", label: "credential.fingerprint", optional: true, help: "credential.fingerprint_help" },
            { name: "rotate", label: "credential.rotate", kind: "check" }]} />
        </div>
      )}
    </>
  );
}

// What logs in here: keys of programs, and people.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { Act, type Entered, type Field } from "../parts/Dialog";
import { List } from "../parts/List";
import { Badge, say, State } from "../parts/Notice";
import { useTenantField } from "../parts/tenantField";
import { ownTenant, session, splitRole } from "../session";
import { clock, known, moment, t } from "../texts";
import type { Key, NewKey, Person } from "../types";

const roles = (...all: string[]): Field => ({ name: "role", label: "key.role", options: all
  .map((role): [string, string] => [role, known(`role.${role}`) ?? role]) });

/** The role that a form names, limited to the chosen tenant or to the user's own. */
function roleIn({ role, namespace }: Entered): string {
  const tenant = ownTenant() ?? namespace;
  return tenant ? `ns:${tenant}::${role}` : `${role}`;
}

function roleText(text = ""): string {
  const { role, tenant } = splitRole(text);
  return `${known(`role.${role}`) ?? role}${tenant ? ` (${tenant})` : ""}`;
}

const payloadsField: Field = { name: "payloads", label: "key.payloads", kind: "check" };

/** A topic filter may contain spaces and commas, so only a line break separates two. */
const linesOf = (text: string) => text.match(/[^\r\n]+/g) ?? undefined;

function scopesOf(text: string, payloads: boolean): string[] | undefined {
  const scopes = text.match(/[^\s,，]+/g) ?? undefined;
  return payloads ? [...new Set([...scopes ?? ["default"], "payloads"])] : scopes;
}

/** The secret is told once: it stays on the page until somebody has copied it. */
function Made({ of, close }: { of: NewKey; close: () => void }) {
  return (
    <div class="notice" role="status">
      <p>{t("key.made", { name: of.name })}</p>
      <p><code class="secret">{of.api_key}:{of.api_secret}</code></p>
      <p>
        <button type="button" onClick={() => navigator.clipboard?.writeText(`${of.api_key}:${of.api_secret}`)}>{t("act.copy")}</button>{" "}
        <button type="button" class="quiet" onClick={close}>{t("act.close")}</button>
      </p>
    </div>
  );
}

function Programs({ tenantField }: { tenantField: Field[] }) {
  const [turn, next] = useState(0);
  const [made, tell] = useState<NewKey>();
  const again = () => next((x) => x + 1);
  return (
    <>
      {made && <Made of={made} close={() => tell(undefined)} />}
      <List<Key> id={(x) => x.name} of="api_key" label="keys.title" none="keys.none" whole turn={turn}
        actions={<Act label="key.add" done={again} fields={[
          { name: "name", label: "key.name" },
          roles("viewer", "publisher", ...(ownTenant() ? [] : ["consumer", "auditor"]), "administrator"), ...tenantField,
          { name: "days", label: "key.days", kind: "number", range: [1, 36_500], optional: true, help: "key.days_help" },
          { name: "scopes", label: "key.scopes", optional: true, help: "key.scopes_help", placeholder: "publish, monitoring" },
          payloadsField,
          { name: "topics", label: "key.topics", kind: "area", optional: true, help: "key.bound_help", placeholder: "branch/17/#" },
          ...(ownTenant() ? [] : [{ name: "groups", label: "key.groups", kind: "area", optional: true, help: "key.bound_help" } as const]),
          { name: "desc", label: "key.description", optional: true },
        ]} act={async ({ name, role = "", namespace = "", days, scopes, payloads, topics, groups = "", desc }) => tell(await call<NewKey>("POST", "api_key", {
          name, role: roleIn({ role, namespace }), desc, enable: true, scopes: scopesOf(`${scopes}`, payloads === true && role === "viewer"),
          topics: linesOf(`${topics}`), groups: linesOf(`${groups}`),
          expired_at: days ? new Date(Date.now() + Number(days) * 86_400_000).toISOString() : "infinity",
        }))} />}
        columns={[
          { title: "key.name", kind: "wide", cell: (x) => <span class="name">{x.name}</span> },
          { title: "key.role", cell: (x) => roleText(x.role) },
          { title: "key.scopes", minor: true, cell: (x) => x.scopes?.join(", ") ?? t("filter.all") },
          { title: "key.bound", minor: true, cell: (x) => <code>{[...x.topics ?? [], ...x.groups ?? []].join(", ")}</code> },
          { title: "key.state", cell: (x) => (x.expired ? <State of="expired" tone="bad" />
            : <State of={x.enable ? "enabled" : "disabled"} tone={x.enable ? "good" : "calm"} />) },
          { title: "key.expires", minor: true, cell: (x) => {
            const at = x.expired_at === "infinity" ? undefined : moment(x.expired_at);
            return at === undefined ? t("key.never") : clock(at);
          } },
          { title: "key.description", minor: true, cell: (x) => x.desc ?? "" },
          { title: "", kind: "act", cell: (x) => (x.file ? <small class="zero">{t("resource.of_file")}</small> :
            <>
              <Act label={x.enable ? "act.disable" : "act.enable"} quiet title={t("key.change_ask", { name: x.name })}
                act={() => call("PUT", path`api_key/${x.name}`, { enable: !x.enable })} done={again} />
              <Act label="act.delete" quiet danger title={t("key.delete_ask", { name: x.name })} text={t("key.delete_help")}
                impact="one" act={() => call("DELETE", path`api_key/${x.name}`)} done={again} />
            </>
          ) },
        ]} />
    </>
  );
}

function People({ tenantField }: { tenantField: Field[] }) {
  const [turn, next] = useState(0);
  const again = () => next((x) => x + 1);
  return (
    <List<Person> id={(x) => x.username} of="users" label="people.title" none="people.none" whole turn={turn}
      actions={<Act label="people.add" done={again} fields={[
        { name: "username", label: "login.name" },
        { name: "password", label: "login.password", kind: "password" },
        roles("viewer", "administrator", ...(ownTenant() ? [] : ["auditor"]), ...(ownTenant() || tenantField.length > 0 ? ["publisher"] : [])), ...tenantField, payloadsField,
        { name: "description", label: "key.description", optional: true },
      ]} act={({ payloads, role = "", namespace = "", ...user }) => call("POST", "users", {
        ...user, role: roleIn({ role, namespace }), scopes: payloads && role === "viewer" ? ["payloads"] : [],
      })} />}
      columns={[
        { title: "login.name", kind: "wide", cell: (x) => (
          <>
            <span class="name">{x.display_name ?? x.username}</span>
            {x.display_name && <small class="why">{x.username}</small>}
            {x.counts_as && <small class="why">{t("people.counts_as", { name: x.counts_as.join(", ") })}</small>}
            {x.confirmation_code && <small class="why">{t("people.own_code")} <code>{x.confirmation_code}</code></small>}
          </>
        ) },
        { title: "key.role", cell: (x) => roleText(x.role) },
        { title: "mfa.title", cell: (x) => (x.mfa === "totp" ? <State of="enabled" tone="good" />
          : x.mfa === "pending" && <Badge tone="warn">{t("mfa.pending")}</Badge>) },
        { title: "key.scopes", minor: true, cell: (x) => x.scopes?.join(", ") ?? "" },
        { title: "key.description", minor: true, cell: (x) => x.description ?? "" },
        { title: "", kind: "act", cell: (x) => (
          <>
            {x.backend === "local" && <Act label="user.password" quiet title={t("user.password_for", { name: x.username })} text={t("people.password_help")}
              fields={[{ name: "password", label: "user.password_new", kind: "password" }]}
              act={(entered) => call("PUT", path`users/${x.username}`, entered)}
              done={() => say(t("user.changed", { name: x.username }))} />}
            {x.mfa !== "pending" && x.backend !== "oidc" && <Act label={x.mfa === "totp" ? "mfa.reset" : "mfa.require"} quiet
              text={t("mfa.reset_help", { name: x.username })} done={again}
              act={() => call("POST", path`users/${x.username}/mfa`, { mechanism: "totp" })} />}
            {x.mfa !== "none" && <Act label="mfa.disable" quiet text={t("mfa.disable_help", { name: x.username })}
              act={() => call("DELETE", path`users/${x.username}/mfa`)} done={again} />}
            {x.counts_as && <Act label="people.confirm" quiet text={t("people.confirm_help", { name: x.username })}
              fields={[{ name: "code", label: "people.code" }]} done={again}
              act={({ code }) => call("POST", path`users/${x.username}/confirm`, { code: `${code}`.trim() })} />}
            {x.backend !== "oidc" && <Act label="people.unlock" quiet title={t("people.unlock_ask", { name: x.username })}
              act={() => call("POST", path`users/${x.username}/unlock`)} />}
            {x.username !== session.get()?.name && <Act label="act.delete" quiet danger title={t("people.delete_ask", { name: x.display_name ?? x.username })}
              impact="one" act={() => call("DELETE", path`users/${x.username}`)} done={again} />}
          </>
        ) },
      ]} />
  );
}

export function Keys() {
  const tenantField = useTenantField();
  return (
    <>
      <h2>{t("keys.programs")}</h2>
      <Programs tenantField={tenantField} />
      <h2>{t("people.title")}</h2>
      <People tenantField={tenantField} />
    </>
  );
}

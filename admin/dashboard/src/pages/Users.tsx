// Users as which MQTT clients log in.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { Act } from "../parts/Dialog";
import { List } from "../parts/List";
import { Badge, say } from "../parts/Notice";
import { useTenantField } from "../parts/tenantField";
import type { RowOf } from "../replies";
import { link } from "../route";
import { t } from "../texts";

type User = RowOf<"GET /authentication/{id}/users">;

const users = "authentication/password_based%3Abuilt_in_database/users";

export function Users() {
  const [turn, next] = useState(0);
  const again = () => next((x) => x + 1);
  const tenantField = useTenantField();
  return (
    <>
      <p class="lead">{t("users.lead")}</p>
      <List<User> id={(x) => x.user_id} of={users} label="users.title" none="users.none" turn={turn}
        filters={[{ name: "like_user_id", label: "user.name" }]}
        actions={<Act label="user.add" done={again} fields={[
          { name: "user_id", label: "user.name" },
          { name: "password", label: "login.password", kind: "password" },
          { name: "is_superuser", label: "user.superuser", kind: "check", help: "user.superuser_help" },
          ...tenantField,
        ]} act={({ namespace, ...user }) => call("POST", users, { ...user, namespace: namespace || undefined })} />}
        columns={[
          { title: "user.name", kind: "wide", cell: (x) => <a class="name" href={link("clients", "", { like_username: x.user_id })}>{x.user_id}</a> },
          tenantField.length > 0 && { title: "tenant.name", cell: (x) => x.namespace ?? "" },
          { title: "user.place", minor: true, cell: (x) => (x.file ? <code>{x.file}</code> : t("user.here")) },
          { title: "user.superuser", cell: (x) => (x.is_superuser ? <Badge tone="warn">{t("yes")}</Badge> : "") },
          { title: "", kind: "act", cell: (x) => !x.file && (
            <>
              <Act label="user.password" quiet title={t("user.password_for", { name: x.user_id })}
                fields={[{ name: "password", label: "user.password_new", kind: "password" }]}
                act={({ password }) => call("PUT", `${users}/${path`${x.user_id}`}`, { password })}
                done={() => say(t("user.changed", { name: x.user_id }))} />
              <Act label="act.delete" quiet danger title={t("user.delete_ask", { name: x.user_id })} text={t("user.delete_help")}
                impact={["mqtt-user delete", { name: x.user_id, tenant: x.namespace ?? "" }]} act={() => call("DELETE", `${users}/${path`${x.user_id}`}`)} done={again} />
            </>
          ) },
        ]} />
    </>
  );
}

// Says what the request of an audit entry does to which object. The words are derived from the
// method and the path, so the entries of earlier releases have them too.

import { known, t } from "../texts";
import type { Change } from "../types";

/** `NOUN` or `VERB NOUN`, for the texts `audit.of.NOUN` and `audit.do.VERB`. */
type Words = string;

/** The first pattern that matches the beginning of a path counts. `*` is the object's name, `_` is
 * any segment, and both may be missing at the end. Without a verb, the next segment or the method is one. */
const routes: Record<string, Words> = {
  "POST publish/_": "publish topic", "POST login": "login", "POST sso": "login", "POST logout": "logout",
  "POST devices/import": "import devices", "POST devices/*/shadow": "change shadow",
  "devices/*/certificate": "renew device", "devices/*/shadow": "shadow",
  "devices/*/credentials/_": "credential", "devices/*": "device",
  "DELETE device_imports/*": "cancel import", "device_kinds/*": "kind", "device_groups/*": "group",
  "jobs/*": "job", job_approval: "approval_rule", job_preview: "test job", preview: "test preview",
  "PUT files/*": "upload file", "files/*": "file", "groups/*": "shared_group",
  "api_key/*": "key", "DELETE users/*/mfa": "no_mfa user", "users/*": "user",
  "authentication/_/users/*": "mqtt_user", "authentication/_/import_users": "import mqtt_users",
  "authentication/node_cache": "clear cache", "POST authentication/test": "test authenticator",
  "authentication/*": "authenticator",
  "authorization/sources/built_in_database/rules/all": "acl_of_all",
  "authorization/sources/built_in_database/rules/_/*": "acl",
  "authorization/sources/built_in_database/rows": "acl",
  "POST authorization/sources/test": "test acl_source", "authorization/sources/*": "acl_source",
  "authorization/settings": "acl_settings", "authorization/_": "clear cache",
  "exhooks/*": "hook", "mt/ns/*/config": "tenant", "mt/ns/*": "tenant",
  "rules/*": "rule", rule_test: "test rule", rule_check: "test rule",
  "connectors/*": "connector", connectors_probe: "test connector",
  "actions/*": "action", actions_probe: "test action", "sources/*": "source", sources_probe: "test source",
  "dead_letters/*": "dead_letters", "schema_registry/*": "schema", "schema_registry_external/_/*": "registry",
  "schema_validations/reorder": "move validation", "schema_validations/_/*": "validation",
  "POST clients/kickout/bulk": "end_session client", "DELETE clients/*/authorization": "clear cache",
  "DELETE clients/*": "end_session client", "clients/*": "client",
  "mqtt/retainer/messages": "all_retained", "mqtt/retainer/message/*": "retained", "mqtt/retainer": "retainer_settings",
  "mqtt/delayed/messages/_/_": "delayed", "mqtt/delayed": "delayed_settings", "mqtt/topic_rewrite": "rewrites",
  "streams/*": "stream", "stream/*": "stream", "messages/stream": "topic",
  "DELETE alarms": "clear alarm_history", "alarms/force_deactivate": "stop alarm",
  "DELETE cluster/rebalance": "cancel rebalance", "POST cluster/rebalance": "start rebalance",
  "cluster/replicas": "replicas", "cluster/leader_zones": "leader_zones",
  "cluster/split": "split", "cluster/finalize": "finalize", "cluster/verify": "verify cluster",
  "DELETE cluster/*/drain": "cancel drain", "POST cluster/*/drain": "start drain",
  "cluster/*/invite": "add node", "cluster/*/force_leave": "delete node",
  "load_rebalance/*/evacuation": "drain", "load_rebalance/_": "rebalance",
  "sites/check": "verify sites", "POST sites/switch": "start switchover",
  "DELETE sites/switch": "cancel switchover", "sites/promotion": "promote",
  "backups/*": "backup", "listeners/*": "listener", "configs/*": "settings", "configs_reset/*": "undo settings",
  "DELETE banned/_/*": "delete ban", banned: "ban", "trace/*": "trace", audit: "audit",
};

/** These would look like the deletion of one object. */
const sweeps: Record<string, Words> = { "DELETE /banned": "delete all_bans", "DELETE /trace": "delete all_traces" };

/** The commands of `troupe ctl`, by their whole name or by their first word. */
const commands: Record<string, Words> = {
  publish: "publish topic", reload: "reload", restore: "restore backup", backup: "create backup",
  "audit set": "change audit", "log level": "change log_level", "log reopen": "reopen",
  "backends reset-cache": "clear cache", "ban unlock": "unlock address", "ban import": "import bans",
  "cluster join": "add node", "cluster remove": "delete node", "cluster transfer": "transfer",
  "cluster drain": "start drain", "cluster rebalance": "start rebalance", "cluster replicas": "change replicas",
  "cluster leader-zones": "change leader_zones", "cluster finalize": "finalize", "cluster verify": "verify cluster",
  "cluster split": "split",
  "move take": "take_branch", "move back": "return_branch", "move status": "count_branch",
  "move check": "check_move", "move retained": "copy_retained",
  "site check": "verify sites", "site switch": "start switchover", "site promote": "promote", "site rejoin": "rejoin",
  "device import": "import devices", "device add-credential": "create credential",
  "device delete-credential": "delete credential", "job require-approval": "change approval_rule",
  "config set": "change settings", "config reset": "undo settings",
  "rules skip": "skip action", "user mfa": "set_mfa user", "tenant assign": "change mqtt_users", "backups start": "create backup",
  device: "device", "device-kind": "kind", "device-group": "group", shadow: "shadow", job: "job", file: "file",
  clients: "client", groups: "shared_group", retained: "retained", stream: "stream", ban: "ban", listeners: "listener",
  rules: "rule", validation: "validation", "dead-letters": "dead_letters", trace: "trace",
  "api-key": "key", user: "user", tenant: "tenant", backups: "backup",
};

/** The methods, segments and words of commands that are not the names of their verbs. */
const verbs: Record<string, string> = {
  GET: "read", POST: "create", PUT: "change", DELETE: "delete", "enable/false": "disable",
  add: "create", set: "change", update: "change", purge: "delete", clean: "delete", kick: "disconnect", position: "move",
  metrics: "reset", fetch: "read", ack: "settle", return: "settle", extend: "settle", request: "command",
};

type Fields = Record<string, unknown>;
const fieldsOf = (value: unknown): Fields => (value !== null && typeof value === "object" ? value as Fields : {});

function nameIn(value: unknown, noun: string): string {
  if (Array.isArray(value)) return listed(value.map((x) => (typeof x === "string" ? x : nameIn(x, noun))));
  const fields = fieldsOf(value);
  if (fields.type && fields.name && ["listener", "connector", "action", "source"].includes(noun))
    return `${fields.type}:${fields.name}`;
  const keys = noun === "group" ? ["path", "group"] : ["device", "username", "user_id", "name", "id", "who",
    "clientid", "client_id", "topic", "queue", "address", "action", "backup", "directory", "type", "node", "filter"];
  return `${keys.map((key) => fields[key]).find((x) => typeof x === "string" && x !== "") ?? ""}`;
}

function listed(names: string[]): string {
  return names.length > 3 ? t("audit.among", { names: names.slice(0, 3).join(", "), n: names.length }) : names.join(", ");
}

export function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

interface Match { words: Words; verb: string; name: string }

function matchRoute({ method, path }: Change): Match | undefined {
  const segments = path.split("/").filter(Boolean);
  for (const [route, words] of Object.entries(routes)) {
    const [pattern = "", only = method] = route.split(" ").reverse();
    const parts = pattern.split("/");
    if (only !== method || !parts.every((x, i) => x === "*" || x === "_" || x === segments[i])) continue;
    const rest = method === "GET" ? [] : segments.slice(parts.length);
    const verb = rest.join("/") in verbs ? rest.join("/") : rest[0] ?? method;
    return { words: sweeps[`${method} ${path}`] ?? words, verb, name: decoded(segments[parts.indexOf("*")] ?? "") };
  }
  return undefined;
}

function matchCommand({ path }: Change): Match | undefined {
  const [subject = "", verb = ""] = path.split(" ");
  const words = commands[path] ?? commands[subject];
  return words === undefined ? undefined : { words, verb, name: "" };
}

/** Such as "Create device atm-7". It is no past tense, because the request may have been refused. */
export function auditAction(entry: Change): string {
  if (entry.path === "*") return t("audit.various");
  const found = entry.method === "ctl" ? matchCommand(entry) : matchRoute(entry);
  const [noun = "", fixedVerb] = found?.words.split(" ").reverse() ?? [];
  const phrase = (verb: string, what: string) => known(`audit.do.${verb}`, { what });
  const object = (kind: string, name: string) => known(`audit.of.${kind}`, { name })?.trim();
  if (entry.kind === "command" && entry.device) return phrase("command", object("device", entry.device) ?? "") ?? "";
  const { cancel, dry_run: isTrial } = fieldsOf(entry.after);
  const verb = `${cancel}` === "true" ? "cancel" : `${isTrial}` === "true" ? "test"
    : fixedVerb ?? verbs[found?.verb ?? ""] ?? found?.verb ?? "";
  const hasTopic = noun === "topic" && ["command", "publish", "consume"].includes(entry.kind);
  const stored = nameIn(entry.after, noun) || nameIn(entry.before, noun);
  // A path has only the number of a group.
  const name = (noun === "group" && stored) || found?.name || listed(entry.topics ?? entry.devices ?? [])
    || (hasTopic && entry.detail) || stored;
  const what = object(noun, name);
  return (what === undefined ? phrase(noun, "") : phrase(verb, what)) ?? `${entry.method} ${decoded(entry.path)}`;
}

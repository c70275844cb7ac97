// Turns the alarms of all nodes into problems, each with a text and the page that solves it.

import { serverText } from "./messages";
import { link } from "./route";
import { known, moment, type TextKey } from "./texts";
import type { Alarm } from "./types";

export interface Problem {
  name: string;
  /** The alarms that report it, at least one, and then those that follow from it. */
  alarms: Alarm[];
  /** The nodes that report it. */
  nodes: string[];
  /** Milliseconds since 1970. `until` is infinite while the problem lasts. */
  since: number;
  until: number;
}

/** Splits a name such as `node_missing:c`. */
function parts(name: string): [kind: string, subject: string] {
  const [kind = "", ...subject] = name.split(":");
  return [kind, subject.join(":")];
}

const overlap = (a: Problem, b: Problem) => a.since <= b.until && b.since <= a.until;

/** Whether the first problem only shows the second one from another side. */
function follows(effect: Problem, cause: Problem): boolean {
  const [kind] = parts(effect.name);
  const [causeKind, node] = parts(cause.name);
  if (kind === "shards_under_replicated") return causeKind === "node_missing";
  if (effect.nodes.join() !== node) return false;
  if (kind === "disk_full") return causeKind === "node_disk_full";
  // The one node with a wrong clock or certificate blames each of the others.
  return (kind === "clock_differs" || kind === "link_refused") && kind === causeKind
    && cause.nodes.length > 1;
}

/** Merges the alarms that have one name at one time. The newest problem comes first. */
export function problemsOf(alarms: Alarm[]): Problem[] {
  const singles = alarms.map((x): Problem => ({
    name: x.name, alarms: [x], nodes: x.node ? [x.node] : [],
    since: moment(x.activate_at) ?? 0, until: moment(x.deactivate_at) ?? Infinity,
  })).sort((a, b) => a.since - b.since);
  const merged: Problem[] = [];
  const latest = new Map<string, Problem>();
  for (const one of singles) {
    const same = latest.get(one.name);
    if (same && overlap(same, one)) {
      same.alarms.push(...one.alarms);
      same.nodes = [...new Set([...same.nodes, ...one.nodes])].sort();
      same.until = Math.max(same.until, one.until);
    } else {
      latest.set(one.name, one);
      merged.push(one);
    }
  }
  return merged.filter((effect) => {
    const cause = merged.find((x) => overlap(effect, x) && follows(effect, x));
    cause?.alarms.push(...effect.alarms);
    return !cause;
  }).reverse();
}

/** Says what is wrong, in the chosen language. */
export function headline({ name, message, details }: Pick<Alarm, "name" | "message" | "details">): string {
  const [kind, subject] = parts(name);
  const figures = Object.fromEntries(Object.entries(details ?? {}).map(([key, value]) => [key, `${value}`]));
  return known(`alarm.${kind}`, { ...figures, name: subject }) ?? serverText(message);
}

/** Alarms about the machine of the node that raises them. */
const ofOwnNode = ["files", "memory", "reactor_stall", "clock_jump", "overload",
  "publishers_slowed", "disk_low", "disk_full", "disk_damaged"];
/** Alarms whose subject is a node. */
const ofNamedNode = ["node_missing", "node_slow", "node_disk_full", "node_disk_slow",
  "replica_behind", "clock_differs", "link_refused"];
const listPages: Record<string, [page: string, title: TextKey]> = {
  queue_pressure: ["troubles", "troubles.title"],
  queues_full: ["troubles", "troubles.title"],
  backlog_large: ["troubles", "troubles.title"],
  receiver_failing: ["troubles", "troubles.title"],
  wrong_passwords: ["troubles", "troubles.title"],
  password_hashing_slow: ["troubles", "troubles.title"],
  certificate: ["certificates", "certificates.title"],
  crl: ["certificates", "certificates.title"],
  crl_download: ["certificates", "certificates.title"],
  tenant_storage: ["tenants", "tenants.title"],
  head_office_refused: ["tenants", "tenants.title"],
  implicit_head_office: ["tenants", "tenants.title"],
  sink_stalled: ["actions", "actions.title"],
  source_stopped: ["sources", "sources.title"],
  source_gap: ["sources", "sources.title"],
  target_lost_data: ["connectors", "connectors.title"],
  rule_file_not_in_force: ["data-rules", "data_rules.title"],
  validation_broken: ["validations", "validations.title"],
  sessions_reclaimed: ["troubles", "troubles.title"],
  streams_cut: ["troubles", "troubles.title"],
  sql_failures_skipped: ["dead-letters", "dead.title"],
  dead_letters_full: ["dead-letters", "dead.title"],
};

/** The address and the title of the page on which the problem is solved. */
export function remedy({ name, nodes, alarms }: Problem): [address: string, title: TextKey] {
  const [kind, subject] = parts(name);
  if (kind.startsWith("job_")) {
    const [id, namespace = ""] = subject.split("/");
    return [link("job", id, { namespace }), "job.title"];
  }
  if (kind === "device_certificates")
    return [link("devices", "", { where: `certificate_days_left < ${alarms[0]?.details?.days}` }), "devices.title"];
  if (kind === "rule_stopped") return [link("data-rule", subject), "data_rules.title"];
  if (kind === "dead_letters") return [link("dead-letters", subject), "dead.title"];
  if (kind === "backend_failing" && subject.startsWith("exhook:")) return [link("hooks"), "hooks.title"];
  if (kind === "backend_failing")
    return subject.startsWith("authentication") ? [link("authentication"), "authenticators.title"]
      : [link("authorization"), "acl_sources.title"];
  if (ofNamedNode.includes(kind)) return [link("node", subject), "node.name"];
  if (ofOwnNode.includes(kind) && nodes.length === 1) return [link("node", nodes[0]), "node.name"];
  const [page, title] = listPages[kind] ?? ["nodes", "nodes.title"];
  return [link(page), title];
}

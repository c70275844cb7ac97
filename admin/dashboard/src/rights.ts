// Which routes and pages a session has. The broker decides; this hides what it would refuse and audit.

import { isUser, mayChange, ownTenant, seesPayloads, session } from "./session";

/** The routes of each scope of an API key. */
const routesOfScope = {
  connections: /^(client|subscriptions|topics|mqtt|groups|troubles|stream|messages|banned)/,
  publish: /^publish/,
  devices: /^(device|job|files|receipts|fleet\/s)/,
  monitoring: /^(alarms|monitor|log\b|trace|preview|certificates|fleet\/backlogs)/,
  data_integration: /^(rule|connector|action|source|dead_letters|schema_)/,
  access_control: /^auth/,
  cluster_operations: /^(node|cluster|move|sites|backup)/,
  system: /^(listeners|configs|mt\/|exhooks)/,
  audit: /^audit/,
};

/** The pages whose routes do not begin like their own names. */
const routeOfPage: Record<string, string> = {
  overview: "monitor", retained: "mqtt", delayed: "mqtt", bans: "banned", "data-rules": "rules", "data-rule": "rules",
  validations: "schema_validations", "dead-letters": "dead_letters", hooks: "exhooks", users: "authentication",
  rules: "authorization", tenants: "mt/", tenant: "mt/", settings: "configs",
};

/** The pages whose routes filter by tenant. */
const pagesOfTenants = ["", "search", "tenant", "clients", "client", "topics", "groups", "retained", "delayed", "streams",
  "users", "devices", "device", "device-import", "device-kinds", "jobs", "job", "files"];

/** The scope that a route needs and the session's key lacks, if any. */
export function missingScope(route: string): string | undefined {
  const own = session.get()?.scopes;
  if (!own || own.includes("default")) return undefined;
  return Object.entries(routesOfScope).find(([scope, routes]) => routes.test(route) && !own.includes(scope))?.[0];
}

const hasRole = (...roles: string[]) => roles.includes(session.get()?.role ?? "");

export const mayPublish = (): boolean => hasRole("administrator", "publisher") && !missingScope("publish");
export const maySubscribe = (): boolean => seesPayloads() && !missingScope("messages");

export function mayOpen(page: string): boolean {
  if (missingScope(routeOfPage[page] ?? page)) return false;
  if (page === "tool") return mayPublish() || maySubscribe();
  if (page === "audit") return hasRole("administrator", "auditor") && !ownTenant();
  if (page === "keys") return mayChange() && isUser();
  return hasRole("administrator", "viewer") && (ownTenant() ? pagesOfTenants.includes(page) : page !== "tenant");
}

/** The page that an address names. An auditor and a publisher have no home page. */
export function pageAt(page: string): string {
  return page === "" ? ["", "audit", "tool"].find(mayOpen) ?? "" : page;
}

// Starts the page: who is there, then the page that the address names.

import { render, type JSX } from "preact";
import { useEffect } from "preact/hooks";
import "./style.css";
import { call, CallError } from "./api";
import { Home } from "./home/Home";
import { lazy } from "./parts/Lazy";
import { listOf, Shell } from "./parts/Shell";
import { Empty } from "./parts/Notice";
import { ExpiredPassword } from "./parts/OwnPassword";
import { Login } from "./pages/Login";
import { Overview } from "./pages/Overview";
import { Troubles } from "./pages/Troubles";
import { mayOpen, pageAt } from "./rights";
import { route } from "./route";
import { begin, end, session } from "./session";
import { apply, language, loadTexts } from "./settings";
import { resumeSso } from "./sso";
import { t, type TextKey } from "./texts";

const brokerPages = () => import("./pages/pages");
const dataPages = () => import("./data/pages");
const tenantPages = () => import("./pages/Tenants");
const clusterPages = () => import("./cluster/pages");
const systemPages = () => import("./system/pages");
const devicePages = () => import("./devices/pages");

const pages: Record<string, [() => JSX.Element | null, TextKey]> = {
  "": [Home, "home.title"],
  search: [lazy(() => import("./pages/Search"), "Search"), "search.title"],
  troubles: [Troubles, "troubles.title"],
  overview: [Overview, "overview.title"],
  alarms: [lazy(brokerPages, "Alarms"), "alarms.title"],
  log: [lazy(brokerPages, "Log"), "log.title"],
  traces: [lazy(() => import("./pages/Traces"), "Traces"), "traces.title"],
  clients: [lazy(brokerPages, "Clients"), "clients.title"],
  client: [lazy(brokerPages, "ClientPage"), "client.title"],
  topics: [lazy(brokerPages, "Topics"), "topics.title"],
  retained: [lazy(brokerPages, "Retained"), "retained.title"],
  delayed: [lazy(brokerPages, "Delayed"), "delayed.title"],
  groups: [lazy(brokerPages, "Groups"), "groups.title"],
  streams: [lazy(() => import("./streams/Streams"), "Streams"), "streams.title"],
  tool: [lazy(brokerPages, "Tool"), "tool.title"],
  devices: [lazy(devicePages, "Devices"), "devices.title"],
  device: [lazy(devicePages, "DevicePage"), "device.title"],
  "device-import": [lazy(devicePages, "ImportPage"), "import.start"],
  "device-kinds": [lazy(devicePages, "Kinds"), "kinds.title"],
  jobs: [lazy(devicePages, "Jobs"), "jobs.title"],
  job: [lazy(devicePages, "JobPage"), "job.title"],
  files: [lazy(devicePages, "Files"), "files.title"],
  "data-rules": [lazy(dataPages, "DataRules"), "data_rules.title"],
  "data-rule": [lazy(dataPages, "DataRulePage"), "data_rule.add"],
  connectors: [lazy(dataPages, "Connectors"), "connectors.title"],
  actions: [lazy(dataPages, "Actions"), "actions.title"],
  sources: [lazy(dataPages, "Sources"), "sources.title"],
  validations: [lazy(dataPages, "Validations"), "validations.title"],
  "dead-letters": [lazy(dataPages, "DeadLetters"), "dead.title"],
  authentication: [lazy(dataPages, "Authenticators"), "authenticators.title"],
  authorization: [lazy(dataPages, "AclSources"), "acl_sources.title"],
  hooks: [lazy(dataPages, "Hooks"), "hooks.title"],
  users: [lazy(brokerPages, "Users"), "users.title"],
  rules: [lazy(brokerPages, "AccessRules"), "rules.title"],
  bans: [lazy(brokerPages, "Bans"), "bans.title"],
  keys: [lazy(() => import("./pages/Keys"), "Keys"), "keys.title"],
  tenants: [lazy(tenantPages, "Tenants"), "tenants.title"],
  tenant: [lazy(tenantPages, "OwnTenant"), "overview.title"],
  nodes: [lazy(clusterPages, "ClusterPage"), "nodes.title"],
  node: [lazy(clusterPages, "NodePage"), "node.name"],
  listeners: [lazy(systemPages, "Listeners"), "listeners.title"],
  settings: [lazy(systemPages, "Settings"), "settings.title"],
  certificates: [lazy(systemPages, "Certificates"), "certificates.title"],
  audit: [lazy(brokerPages, "Audit"), "audit.title"],
};

function Page() {
  const { page: asked, subject } = route.use();
  const page = pageAt(asked);
  const [Shown, title] = (mayOpen(page) ? pages[page] : undefined) ?? [undefined, "error.no_page" as const];
  const name = subject || t(title);
  useEffect(() => {
    document.title = `${name} – Troupe`;
  }, [name]);
  return (
    <Shell>
      {(!Shown || !listOf[page]) && <h1>{t(title)}</h1>}
      {Shown ? <Shown key={`${page}/${subject}`} /> : <Empty>{t(page in pages ? "error.page_withheld" : "error.no_page_help")}</Empty>}
    </Shell>
  );
}

/** Without any administrator the server lets its own machine read. */
async function look(): Promise<void> {
  try {
    // The audit log does not count this question as a failed request.
    await call("GET", "whoami");
    // Another tab may have logged in meanwhile.
    if (!session.get()) begin({ proof: "", name: "", role: "viewer" });
  } catch (error) {
    // 401 has ended the session already; whatever else is wrong, each page says it.
    if (!(error instanceof CallError && error.status === 401)) end();
  }
}

function App() {
  language.use();
  const who = session.use();
  // The frame that the document came with stays until the server has answered.
  if (who === undefined) return <header><span class="brand">Troupe</span></header>;
  if (who === null) return <Login />;
  // Another tab may log in as another user, for whom nothing of this page is meant.
  return who.passwordExpired ? <ExpiredPassword /> : <Page key={who.proof} />;
}

// A double click acts once. Its second click would publish again, or confirm what the first one has only counted.
addEventListener("click", (event) => {
  if (event.detail < 2 || !(event.target as Element).closest("button:not(.pages *)")) return;
  event.preventDefault();
  event.stopPropagation();
}, { capture: true });

apply();
loadTexts(language.get(), "first").then(() => {
  // Preact would leave the document's frame beside a first page that has none.
  document.body.replaceChildren();
  render(<App />, document.body);
}, () => document.body.append("The page could not be loaded. Reload it. 页面加载失败，请刷新。"));
if (route.get().page === "sso") void resumeSso();
else if (session.get() === undefined) void look();

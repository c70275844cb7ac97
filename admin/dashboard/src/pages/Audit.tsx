// Who changed what, from where.

import { List, type Filter } from "../parts/List";
import { Badge } from "../parts/Notice";
import { clock, known, moment, t } from "../texts";
import type { Change } from "../types";

const filters: Filter[] = [
  { name: "kind", label: "audit.kind", options: [
    ["change", "audit.change"], ["tenant_change", "audit.tenant_change"],
    ["login", "audit.login"], ["login_failed", "audit.login_failed"],
    ["unauthorized", "audit.unauthorized"], ["forbidden", "audit.forbidden"], ["consume", "audit.consume"]] },
  { name: "who", label: "audit.who" },
  { name: "path", label: "audit.where" },
];

/** Names in a path as people know them. */
function readable(path: string): string {
  try {
    return decodeURIComponent(path);
  } catch {
    return path;
  }
}

function Values({ of }: { of: Change }) {
  const said = (value: unknown) => (typeof value === "string" ? value : JSON.stringify(value, null, 1));
  const some = [["audit.before", of.before], ["audit.after", of.after]] as const;
  const there = some.filter(([, value]) => value !== undefined && value !== null);
  if (there.length === 0) return <><code>{readable(of.path)}</code> {of.detail}</>;
  return (
    <details>
      <summary><code>{readable(of.path)}</code></summary>
      {there.map(([name, value]) => <div><b>{t(name)}</b> <code class="payload">{said(value)}</code></div>)}
    </details>
  );
}

export function Audit() {
  return (
    <List<Change> id={(x) => x.id} of="audit" label="audit.title" file="audit" none="audit.none" filters={filters} columns={[
      { title: "audit.at", cell: (x) => {
        const at = moment(x.at);
        return at === undefined ? "" : clock(at);
      } },
      { title: "audit.kind", cell: (x) => `${known(`audit.${x.kind}`) ?? x.kind}${(x.count ?? 1) > 1 ? ` ×${x.count}` : ""}` },
      { title: "audit.who", cell: (x) => <span class="name">{x.who}</span> },
      { title: "audit.from", minor: true, cell: (x) => x.from },
      { title: "audit.what", cell: (x) => x.method },
      { title: "audit.where", kind: "wide", cell: (x) => <Values of={x} /> },
      { title: "audit.result", kind: "number", cell: (x) => <Badge tone={x.status < 300 ? "good" : "bad"}>{x.status}</Badge> },
    ]} />
  );
}

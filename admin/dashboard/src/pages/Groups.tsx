import { List } from "../parts/List";
import { Amount } from "../parts/Notice";
import { link } from "../route";
import { count, t } from "../texts";
import type { Group } from "../types";

export function Groups() {
  return (
    <>
      <p class="lead">{t("groups.lead")}</p>
      <List<Group> id={(x) => `${x.group}/${x.topic}`} of="groups" label="groups.title" none="groups.none" columns={[
        { title: "group.name", cell: (x) => <span class="name">{x.group}</span> },
        { title: "subscription.filter", kind: "wide", cell: (x) => <a href={link("topics", "", { topic: `$share/${x.group}/${x.topic}` })}><code>{x.topic}</code></a> },
        { title: "group.members", kind: "number", cell: (x) => count(x.members) },
        { title: "group.consumers", kind: "number", cell: (x) => count(x.consumers) },
        { title: "group.backlog", kind: "number", cell: (x) => (
          <Amount of={x.backlog} tone={x.consumers === 0 ? "bad" : "warn"} />) },
        { title: "group.declared", minor: true, cell: (x) => t(x.declared ? "yes" : "no") },
      ]} />
    </>
  );
}

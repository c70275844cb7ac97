// Topic filters that somebody subscribed to, and who gets the messages of a topic.

import { withQuery } from "../api";
import { Filters, List } from "../parts/List";
import type { RowOf } from "../replies";
import { link, refine, route } from "../route";
import { t } from "../texts";
import type { Subscription } from "../types";

type Route = RowOf<"GET /topics">;

const filter = (x: { topic: string }) => (
  <a href={link("topics", "", { topic: x.topic })}><code>{x.topic}</code></a>
);

function Receivers({ asked }: { asked: Record<string, string> }) {
  return (
    <List<Subscription> id={(x) => `${x.clientid} ${x.topic}`} of={withQuery("subscriptions", asked)} label="topics.receivers" none="topics.nobody" columns={[
      { title: "client.id", kind: "wide", cell: (x) => <a class="name" href={link("client", x.clientid)}>{x.clientid}</a> },
      { title: "subscription.filter", cell: (x) => <code>{x.topic}</code> },
      { title: "message.qos", kind: "number", cell: (x) => x.qos },
      { title: "client.node", minor: true, cell: (x) => x.node ?? "" },
    ]} />
  );
}

export function Topics() {
  const { query } = route.use();
  const asked = { match_topic: query.match_topic ?? "", topic: query.topic ?? "" };
  const some = asked.match_topic !== "" || asked.topic !== "";
  return (
    <>
      <p class="lead">{t("topics.lead")}</p>
      <Filters of={[{ name: "match_topic", label: "topics.match" }, { name: "topic", label: "subscription.filter" }]}>
        {some && <button type="button" onClick={() => refine({})}>{t("topics.all")}</button>}
      </Filters>
      {some ? <Receivers asked={asked} /> : (
        <List<Route> id={(x) => `${x.topic} ${x.node}`} of="topics" label="topics.title" none="topics.none" columns={[
          { title: "subscription.filter", kind: "wide", cell: filter },
          { title: "state.connected", kind: "number", cell: (x) => x.subscribers ?? "" },
          { title: "state.disconnected", kind: "number", cell: (x) => `${x.estimated ? "≈ " : ""}${x.subscribers_offline ?? ""}` },
          { title: "client.node", minor: true, cell: (x) => x.node },
        ]} />
      )}
    </>
  );
}

// The queues of dead letters, and the letters of one queue.

import { call, path, withQuery } from "../api";
import type { DeadLetter, DeadLetterQueue, DeadLetterQueues } from "../data/types";
import { DialogButton } from "../devices/parts";
import { serverText } from "../messages";
import { Act, Dialog } from "../parts/Dialog";
import { Amount, Empty, Failure, say } from "../parts/Notice";
import { Payload } from "../parts/Payload";
import { Table } from "../parts/Table";
import type { Reply } from "../replies";
import { link, refine, route } from "../route";
import { seesPayloads } from "../session";
import { bytes, clock, t } from "../texts";
import { useAnswer } from "../useAnswer";

type Replay = Reply<"POST /dead_letters/{queue}/replay">;

/** One request works for a few seconds, so a long queue takes several. */
async function replay(queue: string): Promise<void> {
  let replayed = 0, failed = 0;
  let last: Replay | undefined;
  do {
    last = await call<Replay>("POST", path`dead_letters/${queue}/replay`, { up_to: last?.up_to });
    replayed += last.replayed;
    failed += last.failed;
  } while (last.remaining > 0 && last.replayed + last.failed > 0);
  say(t("dead.replayed", { replayed, failed }));
}

/** Letters that fail after the dialog has counted are not purged. */
function Buttons({ queue, newest, done }: { queue: string; newest: number; done: () => void }) {
  return (
    <>
      <Act label="dead.replay" quiet title={t("dead.replay_ask", { queue })} text={t("dead.replay_help")}
        act={() => replay(queue)} done={done} />
      <DialogButton label="dead.purge" quiet dialog={(close) => (
        <Dialog danger title={t("dead.purge_ask", { queue })} button={t("dead.purge")} close={close}
          impact={["dead-letters purge", { queue, up_to: `${newest}` }]}
          act={() => call("DELETE", withQuery(path`dead_letters/${queue}`, { up_to: newest })).then(done)}>
          <p>{t("dead.purge_help")}</p>
        </Dialog>
      )} />
    </>
  );
}

function Queues() {
  const { value, error, again } = useAnswer<DeadLetterQueues>("dead_letters", 5_000);
  return (
    <>
      <p class="lead">{t("dead.lead")}</p>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value?.full && <p class="notice bad">{t("alarm.dead_letters_full")}</p>}
      {value?.data.length === 0 && <Empty>{t("dead.none")}</Empty>}
      {value && value.data.length > 0 && (
        <>
          <Table<DeadLetterQueue> id={(x) => x.queue} label="dead.title" rows={value.data} columns={[
            { title: "dead.queue", kind: "wide", cell: (x) => <a class="name" href={link("dead-letters", x.queue)}>{x.queue}</a> },
            { title: "resource.messages", kind: "number", cell: (x) => <Amount of={x.count} tone="bad" /> },
            { title: "message.size", kind: "number", minor: true, cell: (x) => bytes(x.bytes) },
            { title: "dead.oldest", minor: true, cell: (x) => clock(Date.parse(x.oldest_at)) },
            { title: "", kind: "act", cell: (x) => <Buttons queue={x.queue} newest={x.newest_id} done={again} /> },
          ]} />
          <p class="count">{value.max_bytes === 0 ? t("dead.taken", { used: bytes(value.bytes) })
            : t("dead.used", { used: bytes(value.bytes), limit: bytes(value.max_bytes) })}</p>
        </>
      )}
    </>
  );
}

function Letters({ queue, after }: { queue: string; after?: string }) {
  const { value, error, again } = useAnswer<Reply<"GET /dead_letters/{queue}">>(
    withQuery(path`dead_letters/${queue}`, { after, limit: 50 }), 5_000);
  return (
    <>
      <div class="head">
        <h2 class="name">{queue}</h2>
        {value && value.meta.count > 0 && <span class="actions"><Buttons queue={queue} newest={value.meta.newest_id} done={again} /></span>}
      </div>
      {error && <Failure error={error} again={again} />}
      {!value && !error && <Empty>{t("wait")}</Empty>}
      {value?.data.length === 0 && <Empty>{t(value.meta.count > 0 ? "page.end" : "dead.none")}</Empty>}
      {value && value.data.length > 0 && <Table<DeadLetter> id={(x) => `${x.id}`} label="dead.title" rows={value.data} columns={[
        { title: "dead.failed_at", cell: (x) => clock(Date.parse(x.failed_at)) },
        { title: "message.topic", cell: (x) => <code>{x.topic}</code> },
        { title: "client.id", cell: (x) => x.clientid && <a class="name" href={link("client", x.clientid)}>{x.clientid}</a> },
        value.data.some((x) => x.receiver) && { title: "dead.receiver", cell: (x) => x.receiver && <a class="name" href={link("client", x.receiver)}>{x.receiver}</a> },
        value.data.some((x) => x.rule) && { title: "dead.rule", cell: (x) => x.rule && <a class="name" href={link("data-rule", x.rule)}>{x.rule}</a> },
        seesPayloads() && { title: "ban.reason", kind: "wide", cell: (x) => serverText(x.reason) },
        seesPayloads() && { title: "message.payload", kind: "wide", cell: (x) => <Payload of={x.payload} encoding={x.payload_encoding} /> },
      ]} />}
      {value && (after || value.meta.hasnext) && (
        <nav class="pages" aria-label={t("page.label")}>
          <button type="button" disabled={!after} onClick={() => refine({})}>{t("dead.first")}</button>
          <button type="button" disabled={!value.meta.hasnext} onClick={() => refine({ after: `${value.meta.cursor}` })}>{t("page.next")}</button>
        </nav>
      )}
      {value && value.meta.count > 0 && <p class="count">{t("page.count", { n: value.meta.count })}</p>}
    </>
  );
}

export function DeadLetters() {
  const { subject, query } = route.use();
  return subject ? <Letters queue={subject} after={query.after} /> : <Queues />;
}

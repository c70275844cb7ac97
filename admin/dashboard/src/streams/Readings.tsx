// The messages of a stream as charts and as a table, for a device's page and a stream's page.

import { useMemo, useState } from "preact/hooks";
import { withQuery, type Page } from "../api";
import { Sheet } from "../csv";
import { Chart } from "../parts/Chart";
import { Choice } from "../parts/Dialog";
import { Filters, type Filter } from "../parts/List";
import { Empty, Failure } from "../parts/Notice";
import { Payload } from "../parts/Payload";
import { Table } from "../parts/Table";
import { link, refine, route } from "../route";
import { seesPayloads } from "../session";
import { language } from "../settings";
import { clock, duration, t } from "../texts";
import { useAnswer } from "../useAnswer";
import { loadReplay, streamId, type Replay, type Stream, type StreamMessage } from "./messages";
import { chartsOf } from "./series";

const PERIODS_S = [60, 900, 3_600, 21_600, 86_400, 604_800];
const PAGE_SIZE = 50;
const CHARTS_AT_ONCE = 12;
const TOPIC_FILTER: Filter = { name: "topic", label: "message.topic" };

function save({ stream, messages, isCut }: Replay): void {
  const rows = messages.map(({ at, topic, clientid, qos, payload, payload_encoding }) => ({ at, topic, clientid, qos, payload, payload_encoding }));
  new Sheet().add(rows.reverse()).save(stream.name, !isCut);
}

function Loaded({ replay }: { replay: Replay }) {
  const { messages, isCut, hasGap } = replay;
  const charts = useMemo(() => chartsOf(messages), [messages, language.use()]);
  const [chartsShown, showCharts] = useState(CHARTS_AT_ONCE);
  const [chosen, turnTo] = useState(0);
  const pages = Math.ceil(messages.length / PAGE_SIZE);
  const page = Math.max(0, Math.min(chosen, pages - 1));
  const end = messages.length - page * PAGE_SIZE;
  return (
    <>
      {hasGap && <p class="notice" role="status">{t("readings.gap")}</p>}
      {isCut && <p class="notice" role="status">{t("readings.cut", { n: messages.length })}</p>}
      {messages.length === 0 ? <Empty>{t("readings.none")}</Empty> : (
        <>
          <div class="charts readings">{charts.slice(0, chartsShown).map((chart) => <Chart key={chart.title} {...chart} />)}</div>
          {charts.length > chartsShown && (
            <p><button type="button" onClick={() => showCharts(chartsShown + CHARTS_AT_ONCE)}>
              {t("readings.more_charts", { n: charts.length - chartsShown })}
            </button></p>
          )}
          <Table<StreamMessage> id={(x) => `${x.ts} ${x.topic}`} label="readings.title"
            rows={messages.slice(Math.max(0, end - PAGE_SIZE), end).reverse()} columns={[
              { title: "message.at", cell: (x) => clock(x.ts / 1_000) },
              { title: "message.topic", cell: (x) => <code>{x.topic}</code> },
              { title: "client.id", minor: true, cell: (x) => x.clientid },
              { title: "message.payload", kind: "wide", cell: (x) => <Payload of={x.payload} encoding={x.payload_encoding} /> },
            ]} />
          {pages > 1 && (
            <nav class="pages" aria-label={t("page.label")}>
              <button type="button" disabled={page === 0} onClick={() => turnTo(page - 1)}>{t("page.before")}</button>
              <span>{t("page.number", { n: page + 1 })}</span>
              <button type="button" disabled={page === pages - 1} onClick={() => turnTo(page + 1)}>{t("page.next")}</button>
            </nav>
          )}
          <p class="count">{t("page.count", { n: messages.length })}</p>
          <p class="count"><button type="button" class="quiet" onClick={() => save(replay)}>{t("act.save")}</button></p>
        </>
      )}
    </>
  );
}

/** Each load is an entry of the audit log, so the page loads only on request.
 * @param streams  of which the first one with a selected message is shown, unless one is chosen.
 * @param device   whose messages are shown. */
export function Readings({ streams, device }: { streams: Stream[]; device?: string }) {
  const { query } = route.use();
  const period = PERIODS_S.find((x) => `${x}` === query.period) ?? (device ? 86_400 : 900);
  const chosen = streams.filter((x) => streamId(x) === query.stream);
  const searched = chosen.length > 0 ? chosen : streams;
  const selection = { topic: query.topic, clientid: device ?? query.clientid };
  const asked = withQuery(searched.map(streamId).join(), { ...selection, period });
  const { value, error, again } = useAnswer(asked, 0, async (signal) => (
    { asked, replay: await loadReplay(searched, selection, period, signal) }));
  const replay = value?.asked === asked ? value.replay : undefined;
  return (
    <>
      <Filters of={device ? [TOPIC_FILTER] : [TOPIC_FILTER, { name: "clientid", label: "client.id" }]}>
        <Choice label="readings.period" value={`${period}`} choose={(next) => refine({ ...query, period: next })}
          options={PERIODS_S.map((x) => [`${x}`, duration(x)])} />
        {streams.length > 1 && replay && (
          <Choice label="stream.title" value={streamId(replay.stream)} choose={(next) => refine({ ...query, stream: next })}
            options={streams.map((x) => [streamId(x), streamId(x)])} />
        )}
        <button type="button" onClick={again}>{t("readings.reload")}</button>
      </Filters>
      {error && <Failure error={error} again={again} />}
      {!replay && !error && <Empty>{t("wait")}</Empty>}
      {replay && <Loaded key={asked} replay={replay} />}
    </>
  );
}

/** What a device has published, from the streams of its tenant and of the head office. */
export function DeviceReadings({ device, tenant }: { device: string; tenant: string }) {
  const { value, error, again } = useAnswer<Page<Stream>>(seesPayloads() ? "streams?limit=1000" : undefined);
  if (!seesPayloads()) return <Empty>{t("readings.hidden")}</Empty>;
  if (error) return <Failure error={error} again={again} />;
  if (!value) return <Empty>{t("wait")}</Empty>;
  const streams = value.data.filter((x) => x.namespace === tenant || x.namespace === "");
  if (value.meta.hidden)
    return (
      <>
        <p class="notice" role="status">{t("readings.head_office")} <a href={link("streams")}>{t("streams.title")}</a></p>
        {streams.length > 0 && <Readings streams={streams} device={device} />}
      </>
    );
  return streams.length > 0 ? <Readings streams={streams} device={device} />
    : <Empty>{t("readings.no_stream")} <a href={link("streams")}>{t("streams.title")}</a></Empty>;
}

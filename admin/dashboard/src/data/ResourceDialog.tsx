// Makes or changes a connector, an action or a source.

import { useState } from "preact/hooks";
import { call, path } from "../api";
import { Choice, Dialog } from "../parts/Dialog";
import { Empty, Failure } from "../parts/Notice";
import { t } from "../texts";
import { useAnswer } from "../useAnswer";
import { FoldedFields, readSettings } from "./SettingFields";
import { idOf, type ConnectorType, type Json, type Kind, type Resource, type Setting } from "./types";

function settingsOf(kind: Kind, type: ConnectorType): Setting[] {
  if (kind === "connectors")
    return [...type.connector_settings, { name: "pool_size", type: "integer" },
      { name: "resource_opts.health_check_interval", type: "duration" }];
  const parameters = (kind === "actions" ? type.action_parameters : type.source_parameters)
    .map((x) => ({ ...x, name: `parameters.${x.name}` }));
  return kind === "sources" ? parameters : [...parameters,
    { name: "dead_letter_topic", type: "text", help: t("action.dead_help") },
    { name: "resource_opts.batch_size", type: "integer", default: type.batch_size },
    { name: "resource_opts.batch_time", type: "duration" },
    { name: "resource_opts.worker_pool_size", type: "integer" }];
}

/** Whether most people have to look at it; the others are folded away. */
const isBasic = (x: Setting) => x.required || x.type === "text_template"
  || /(^|\.)(ssl\.enable|server|port|database|username|password|token|org|bucket|influxdb_type|method|qos)$/.test(x.name);

/** Without what only answers have. */
function definitionOf(x: Json): Json {
  const told = ["status", "status_reason", "node_status", "actions", "sources", "rules", "from_file", "missing"];
  return Object.fromEntries(Object.entries(x).filter(([name]) => !told.includes(name)));
}

export function Probe({ ask }: { ask: (form: HTMLFormElement) => Promise<unknown> }) {
  const [result, tell] = useState<"busy" | "good" | Error>();
  const probe = async (form: HTMLFormElement | null) => {
    if (!form?.reportValidity()) return;
    tell("busy");
    try {
      await ask(form);
      tell("good");
    } catch (problem) {
      tell(problem as Error);
    }
    // It says nothing of other settings.
    form.addEventListener("input", () => tell(undefined), { once: true });
  };
  return (
    <>
      <p class="below">
        <button type="button" disabled={result === "busy"} onClick={(event) => probe(event.currentTarget.form)}>{t("act.test")}</button>
      </p>
      {result === "good" && <p class="well" role="status">{t("resource.works")}</p>}
      {result instanceof Error && <Failure error={result} />}
    </>
  );
}

const serves = (type: ConnectorType, use: Kind) =>
  use === "connectors" || (use === "actions" ? type.action_parameters : type.source_parameters).length > 0;

export function ResourceDialog({ kind, of, use = kind, done, close }: {
  kind: Kind;
  /** Missing: a new one. */
  of?: Resource;
  /** Offers only the types that have actions, or sources. */
  use?: Kind;
  done: (id: string) => void;
  close: () => void;
}) {
  const isConnector = kind === "connectors";
  const catalogue = useAnswer<ConnectorType[]>("connector_types");
  const connectors = useAnswer<Resource[]>(isConnector ? undefined : "connectors");
  const [chosen, choose] = useState(of && (isConnector ? of.type : `${of.type}:${of.connector}`));
  const [adding, add] = useState(false);
  const types = (catalogue.value ?? []).filter((x) => (of ? x.type === of.type : serves(x, use)));
  const options = types.flatMap(({ type, title }): [string, string][] => (isConnector ? [[type, title]]
    : (connectors.value ?? []).filter((x) => x.type === type).map((x) => [idOf(x), `${title}: ${x.name}`])));
  const choice = chosen ?? options[0]?.[0] ?? "";
  const [typeName, connector] = choice.split(":");
  const type = types.find((x) => x.type === typeName);
  const name: Setting[] = of ? [] : [{ name: "name", type: "text", required: true }];
  const settings: Setting[] = type ? [...name, ...settingsOf(kind, type), { name: "description", type: "text" }] : [];
  const before = { ...definitionOf(of ?? {}), type: typeName, connector };
  const save = async (form: HTMLFormElement) => {
    if (!type) throw new Error(t("resource.needs_connector"));
    const at = of && path`${kind}/${idOf(of)}`;
    const present = at ? { ...definitionOf(await call<Json>("GET", at)), ...connector !== of.connector && { connector } } : before;
    const body = readSettings(form, settings, before, present);
    await (at ? call("PUT", at, body) : call("POST", kind, body));
    done(`${type.type}:${body.name}`);
  };
  const error = catalogue.error ?? connectors.error;
  return (
    <>
      <Dialog wide title={of ? idOf(of) : t(`${kind}.add`)} button={t("act.keep")} close={close} act={(_, form) => save(form)}>
        {error && <Failure error={error} />}
        <div class="beside">
          <Choice label={isConnector ? "resource.type" : "resource.connector"} value={choice} options={options} choose={choose} />
          {!isConnector && !of && <button type="button" onClick={() => add(true)}>{t("connectors.add")}</button>}
        </div>
        {type ? (
          <div key={type.type}>
            <FoldedFields settings={settings} isBasic={isBasic} of={before} />
            <Probe ask={(form) => call("POST", `${kind}_probe`, readSettings(form, settings, before))} />
          </div>
        ) : <Empty>{t(catalogue.value && connectors.value ? "resource.needs_connector" : "wait")}</Empty>}
      </Dialog>
      {adding && <ResourceDialog kind="connectors" use={use} close={() => add(false)} done={(id) => {
        connectors.again();
        choose(id);
      }} />}
    </>
  );
}

// The tree of groups with their online counts. Only the levels down to the selected group are
// loaded, because a bank has 20,000 outlets.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { withQuery } from "../api";
import { link, route } from "../route";
import { count, t } from "../texts";
import { useAnswer, type Answer } from "../useAnswer";
import type { DeviceCounts, TreeLevel } from "./types";

const SHOWN_MAX = 100;
const SEARCH_FROM = 20;

/** Counts the devices of the kind that the address names.
 * @param group  an ID or a path; empty: the roots; undefined: nothing is loaded */
export function useLevel(group: string | undefined): Answer<TreeLevel> {
  const { kind } = route.use().query;
  return useAnswer(group === undefined ? undefined : withQuery("device_counts", { group, kind, depth: 1, kinds: false }), 10_000);
}

function Row({ id, counts, selected, expanded, children }: {
  id: string; counts?: DeviceCounts; selected: boolean; expanded?: boolean; children: ComponentChildren;
}) {
  const { query } = route.use();
  return (
    <a href={link("devices", "", { ...query, group: id })} aria-current={selected ? "true" : undefined} aria-expanded={expanded}>
      <span>{children}</span>
      {counts && (
        <small class={counts.missing > 0 ? "bad" : counts.offline > 0 ? "warn" : ""} title={t("tree.counts", counts)}>
          {count(counts.online)} / {count(counts.total)}
        </small>
      )}
    </a>
  );
}

function Groups({ of = [], selected }: { of?: TreeLevel["groups"]; selected: string }) {
  const [typed, type] = useState("");
  const isOpen = (path: string) => `${selected}/`.startsWith(`${path}/`);
  const { compare } = new Intl.Collator(document.documentElement.lang, { numeric: true });
  const matching = of.filter((x) => isOpen(x.path) || x.name.toLowerCase().includes(typed.toLowerCase()))
    .sort((a, b) => compare(a.name, b.name));
  const shown = matching.filter((x, index) => index < SHOWN_MAX || isOpen(x.path));
  return (
    <ul>
      {(of.length >= SEARCH_FROM || typed !== "") && (
        <li key="search">
          <input value={typed} placeholder={t("tree.find")} aria-label={t("tree.find")} onInput={(event) => type(event.currentTarget.value)} />
        </li>
      )}
      {shown.map((x) => (
        <li key={x.id}>
          <Row id={`${x.id}`} counts={x.counts} selected={x.path === selected}
            expanded={x.children > 0 ? isOpen(x.path) : undefined}>{x.name}</Row>
          {x.children > 0 && isOpen(x.path) && <Subgroups id={`${x.id}`} selected={selected} />}
        </li>
      ))}
      {shown.length < matching.length && <li key="more" class="help">{t("tree.more", { n: matching.length - shown.length })}</li>}
    </ul>
  );
}

function Subgroups({ id, selected }: { id: string; selected: string }) {
  return <Groups of={useLevel(id).value?.groups} selected={selected} />;
}

/** @param selected  the path of the selected group; empty: all devices */
export function GroupTree({ roots, selected }: { roots?: TreeLevel; selected: string }) {
  return (
    <nav class="tree" aria-label={t("tree.label")}>
      <Row id="" counts={roots?.counts} selected={selected === ""}>{t("devices.all")}</Row>
      <Groups of={roots?.groups} selected={selected} />
    </nav>
  );
}

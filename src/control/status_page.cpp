// The status page. Its script puts all values into text nodes, so no name or message becomes
// markup.
#include "control/status_port.hpp"

namespace raftkit::control {

const std::string_view kPageHtml = R"html(<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>raftkit</title>
<style>
  :root { color-scheme: light dark; --page: #f5f6f8; --card: #fff; --line: #dde1e6; --text: #1b2028; --faint: #5c6675;
          --good: #1f8049; --calm: #b1d3bf; --warn: #a85f00; --bad: #c62f2f; --move: #2667c9; }
  @media (prefers-color-scheme: dark) {
    :root { --page: #14171c; --card: #1d2128; --line: #333a45; --text: #e4e8ee; --faint: #98a2b1;
            --good: #47b578; --calm: #2c5544; --warn: #e0a030; --bad: #f07070; --move: #6ba3f5; }
  }
  body { max-width: 72rem; margin: 0 auto; padding: .75rem; background: var(--page); color: var(--text); font: 14px/1.45 system-ui, sans-serif; }
  h1 { margin: .2rem 0; font-size: 1.25rem; }
  h2 { margin: 1.25rem 0 .5rem; font-size: 1rem; }
  h3, th, small { margin: 0; color: var(--faint); font-size: .8rem; font-weight: normal; }
  p { margin: .5rem 0; }
  code { padding: 0 .25rem; background: var(--page); border: 1px solid var(--line); border-radius: 4px; user-select: all; }
  header, .host, .box { padding: .6rem .8rem; background: var(--card); border: 1px solid var(--line); border-radius: 6px; overflow-x: auto; }
  header, .host { border-left: 4px solid var(--state, var(--faint)); overflow-wrap: anywhere; }
  .up { --state: var(--good); } .calm { --state: var(--calm); } .moving, .warning { --state: var(--move); }
  .silent, .warn, .degraded { --state: var(--warn); } .down, .error, .critical { --state: var(--bad); }
  i { color: var(--state); font-style: normal; font-weight: bold; }
  #problems span, .host small { display: block; }
  #hosts { display: grid; grid-template-columns: repeat(auto-fit, minmax(15rem, 1fr)); gap: .75rem; }
  #hosts > div { display: grid; grid-template-columns: repeat(auto-fill, minmax(15rem, 1fr)); gap: .4rem; align-content: start; }
  h3 { grid-column: 1 / -1; }
  .host i { float: right; }
  #moves span, #legend span { display: inline-block; margin-right: 1.25rem; }
  canvas { display: block; margin-bottom: .3rem; cursor: pointer; }
  input { margin: .5rem .75rem .25rem 0; padding: .25rem .5rem; width: 13rem; font: inherit; }
  summary { margin: 1rem 0 .5rem; cursor: pointer; }
  table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums; }
  th, td { padding: .2rem .9rem .2rem 0; text-align: left; vertical-align: top; white-space: nowrap; }
  tr + tr { border-top: 1px solid var(--line); }
  td:last-child { white-space: normal; overflow-wrap: anywhere; }
  tr:is(.warn, .error, .down, .silent) { color: var(--state); }
  .stale main, .stale #problems { opacity: .45; }
  section:has(> :empty) { display: none; }
  @media (max-width: 48rem) {
    tr { display: flex; flex-wrap: wrap; padding: .25rem 0; }
    tr:first-child, td:empty { display: none; }
    tr:nth-child(2) { border: 0; }
    td { padding: 0 .7rem 0 0; white-space: normal; }
    td:not([title="text"])::before { content: attr(title) " "; color: var(--faint); font-size: .8rem; }
    td:is([title="text"], [title="problem"]) { width: 100%; }
  }
</style>
<header id="head"><small id="source"></small><h1 id="summary" role="status">Loading the status</h1><div id="problems"></div></header>
<main>
  <section><h2>Hosts</h2><div id="hosts"></div></section>
  <section><h2>Members</h2><div id="members" class="box"></div></section>
  <section><h2>Moves</h2><div id="moves" class="box"></div></section>
  <section id="sharded" hidden><h2>Groups</h2><div class="box">
    <canvas id="map" role="img" aria-label="One mark for each group"></canvas>
    <div id="legend"></div>
    <input id="filter" type="search" placeholder="Group, host or problem" aria-label="Filter the groups"><small id="count"></small>
    <div id="groups"></div>
  </div></section>
  <section><h2>Warnings and commands</h2><div id="notable" class="box"></div></section>
  <details><summary>Routine events</summary><div id="events" class="box"></div></details>
</main>
<script src="page.js"></script>
</html>
)html";

const std::string_view kPageScript = R"js("use strict";
const ROWS = matchMedia("(max-width: 48rem)").matches ? 6 : 15;
const STATES = {down: "serve no call", warn: "have a problem", moving: "are moving", calm: "are healthy"};
const MARKS = {critical: "\u2716", down: "\u2716", degraded: "\u25b2", warn: "\u25b2", silent: "\u25b2", warning: "\u25c6", moving: "\u25cf", calm: "\u25a0"};
const byId = id => document.getElementById(id);
let groups = [], unserved = new Set();

function element(tag, className, ...children) {
  const made = Object.assign(document.createElement(tag), {className});
  made.append(...children);
  return made;
}

// What has not changed stays, so that a reader keeps the selection.
function fill(id, children) {
  const next = element("div", "", ...children);
  if (next.innerHTML !== byId(id).innerHTML) byId(id).replaceChildren(...next.childNodes);
}

const marked = (state, words = "") => element("i", state, `${MARKS[state] ?? ""} ${words}`);

function fillTable(id, rows, classOf) {
  const columns = Object.keys(rows[0] ?? {}).filter(key => rows.some(row => String(row[key] ?? "") !== ""));
  const titleOf = key => key.replace("_", " ");
  const cell = (row, key) => Object.assign(element("td", "", ...[[row[key] ?? "-"].flat().join(", ")].filter(Boolean)), {title: titleOf(key)});
  const head = element("tr", "", ...columns.map(key => element("th", "", titleOf(key))));
  const line = row => element("tr", classOf(row), ...columns.map(key => cell(row, key)));
  fill(id, rows.length ? [element("table", "", head, ...rows.map(line))] : []);
}

function showProblems(problems) {
  const age = seconds => seconds < 120 ? `${seconds} s` : seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
  const withCommands = text => text.split("`").map((part, place) => place % 2 ? element("code", "", part) : part);
  const line = problem => element("p", "", marked(problem.severity, problem.severity), " ", element("b", "", problem.text), " ",
    element("small", "", problem.code + (problem.seconds === null ? "" : `, for ${age(problem.seconds)}`)),
    element("span", "", ...withCommands(problem.remedy)));
  const rest = problems.length > ROWS ? [`raftkit-ctl status lists ${problems.length - ROWS} more.`] : [];
  fill("problems", [...problems.slice(0, ROWS).map(line), ...rest]);
}

function showHosts(hosts) {
  const facts = host => [host.version && `version ${host.version}`, host.free_mib !== null && `${host.free_mib.toLocaleString()} MiB free`,
    host.held_level !== null && `holds level ${host.held_level}`].filter(Boolean).join(", ");
  const card = host => element("div", "host " + host.state, element("b", "", host.name), marked(host.state, host.state),
    element("div", "", `${host.replicas} replicas, ${host.leaders} leading`), element("small", "", facts(host)), element("small", "", host.peer_urls.join(", ")));
  const zones = [...new Set(hosts.map(host => host.zone))].sort();
  fill("hosts", zones.map(zone => element("div", "", element("h3", "", zone && "zone " + zone),
    ...hosts.filter(host => host.zone === zone).map(card))));
}

const stateOf = group => unserved.has(group.group) ? "down" : group.learners.length ? "moving" : group.problem ? "warn" : "calm";

function drawMap() {
  fill("legend", Object.entries(STATES).map(([state, words]) =>
    element("span", state, marked(state), `${groups.filter(group => stateOf(group) === state).length} ${words}`)));
  const colours = new Map([...byId("legend").children].map(each => [each.className, getComputedStyle(each).getPropertyValue("--state")]));
  const map = byId("map"), width = Math.max(byId("legend").clientWidth, 100);
  const side = Math.max(groups.length > 4000 ? 2 : 8, Math.min(20, Math.floor(Math.sqrt(width * 100 / groups.length))));
  const across = Math.floor(width / side);
  Object.assign(map, {width: across * side, height: Math.ceil(groups.length / across) * side});
  const pen = Object.assign(map.getContext("2d"), {font: `${side * 1.1}px sans-serif`, textAlign: "center", textBaseline: "middle"});
  groups.forEach((group, place) => {
    const state = stateOf(group), left = place % across * side, top = Math.floor(place / across) * side;
    pen.fillStyle = colours.get(state);
    if (state === "calm" || side < 6) pen.fillRect(left, top, side - 1, side - 1);
    else pen.fillText(MARKS[state], left + side / 2, top + side / 2, side);
  });
  map.onclick = click => {
    byId("filter").value = groups[Math.floor(click.offsetY / side) * across + Math.floor(click.offsetX / side)]?.group ?? "";
    listGroups();
  };
}

function listGroups() {
  const wanted = byId("filter").value.trim(), order = Object.keys(STATES);
  const exact = groups.filter(group => group.group === wanted);
  const found = exact.length ? exact : groups.filter(group => [...group.voters, ...group.learners, group.problem].join(" ").includes(wanted));
  found.sort((left, right) => order.indexOf(stateOf(left)) - order.indexOf(stateOf(right)) || (left.term !== null) - (right.term !== null) || right.lag - left.lag);
  fill("count", [found.length > ROWS ? `The ${ROWS} worst of ${found.length}` : `${found.length} of ${groups.length}`]);
  fillTable("groups", found.slice(0, ROWS), stateOf);
}

function show(status) {
  groups = status.groups.filter(group => group.group !== "hosts");
  unserved = new Set(status.details.filter(problem => problem.code.startsWith("no_")).flatMap(problem => problem.groups));
  document.title = `${status.program} on ${status.self}: ${status.summary}`;
  byId("head").className = status.details[0]?.severity ?? "up";
  fill("source", [element("b", "", status.program), `, cluster ${status.cluster_id}, as ${status.self} saw it at ${new Date().toLocaleTimeString()}`]);
  fill("summary", [status.summary]);
  showProblems(status.details);
  showHosts(status.hosts);
  fillTable("members", status.members, member => member.state);
  fill("moves", status.moves.slice(0, 2 * ROWS).map(move => element("span", "", `group ${move.group}: ${move.from || "new"} \u2192 ${move.to} (${move.seconds} s, ${move.bytes_left ? `${move.bytes_left} bytes` : `${move.entries_left} entries`} left)`)));
  byId("sharded").hidden = !status.hosts.length;
  drawMap();
  listGroups();
  const isNotable = event => event.level !== "info" || event.event === "control_command";
  fillTable("notable", status.events.filter(isNotable).slice(-ROWS).reverse(), event => event.level);
  fillTable("events", status.events.filter(event => !isNotable(event)).reverse(), () => "");
}

async function refresh() {
  try {
    if (document.hidden) return;
    const response = await fetch("status.json", {signal: AbortSignal.timeout(15000)});
    if (!response.ok) throw new Error(await response.text());
    show(await response.json());
    document.body.className = "";
  } catch (failure) {
    document.body.className = "stale";
    byId("head").className = "down";
    fill("summary", [document.title = `This member does not answer (${failure.message}), so the page is out of date.`]);
  } finally {
    setTimeout(refresh, 1000 + groups.length / 5);
  }
}

byId("filter").oninput = listGroups;
refresh();
)js";

}  // namespace raftkit::control

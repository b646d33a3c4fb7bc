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
          --good: #1f8049; --warn: #b26a00; --bad: #c62f2f; --move: #2667c9; }
  @media (prefers-color-scheme: dark) {
    :root { --page: #14171c; --card: #1d2128; --line: #333a45; --text: #e4e8ee; --faint: #98a2b1;
            --good: #47b578; --warn: #e0a030; --bad: #f07070; --move: #6ba3f5; }
  }
  body { max-width: 72rem; margin: 0 auto; padding: 1rem; background: var(--page); color: var(--text); font: 14px/1.45 system-ui, sans-serif; }
  h1 { margin: 0; font-size: 1.25rem; }
  h2 { margin: 1.25rem 0 .5rem; font-size: 1rem; }
  h3, th, small { margin: 0; color: var(--faint); font-size: .8rem; font-weight: normal; }
  ul { margin: .25rem 0; padding-left: 1.1rem; }
  header, .host, .box { padding: .6rem .8rem; background: var(--card); border: 1px solid var(--line); border-radius: 6px; overflow-x: auto; }
  header, .host { border-left: 4px solid var(--state, var(--faint)); overflow-wrap: anywhere; }
  .up { --state: var(--good); } .silent, .warn { --state: var(--warn); } .down, .error { --state: var(--bad); } .moving { --state: var(--move); }
  #hosts { display: grid; grid-template-columns: repeat(auto-fit, minmax(15rem, 1fr)); gap: .75rem; }
  #hosts > div { display: grid; grid-template-columns: repeat(auto-fill, minmax(15rem, 1fr)); gap: .4rem; align-content: start; }
  h3 { grid-column: 1 / -1; }
  .host span { float: right; color: var(--state); }
  .host small { display: block; }
  #moves span { display: inline-block; margin-right: 1.5rem; color: var(--move); }
  #legend span::before { content: "\25a0  "; color: var(--state); }
  #legend span { margin-right: 1rem; }
  canvas { display: block; margin-bottom: .3rem; cursor: pointer; }
  input { margin: .5rem .75rem .25rem 0; padding: .25rem .5rem; width: 15rem; font: inherit; }
  table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums; }
  th, td { padding: .2rem .9rem .2rem 0; text-align: left; vertical-align: top; white-space: nowrap; }
  td { border-top: 1px solid var(--line); }
  td:last-child { white-space: normal; }
  tr:is(.warn, .error, .down, .silent) { color: var(--state); }
  #waiting { color: var(--faint); }
  .stale main { opacity: .45; }
  section:has(> :empty), ul:empty { display: none; }
</style>
<header id="head"><h1 id="summary" role="status">Loading the status</h1><ul id="problems"></ul><ul id="waiting"></ul><small id="source"></small></header>
<main>
  <section><h2>Hosts</h2><div id="hosts"></div></section>
  <section><h2>Members</h2><div id="members" class="box"></div></section>
  <section><h2>Moves</h2><div id="moves" class="box"></div></section>
  <section id="sharded" hidden><h2>Groups</h2><div class="box">
    <canvas id="map" role="img" aria-label="One square for each group"></canvas>
    <div id="legend"></div>
    <input id="filter" type="search" placeholder="Group, host or problem" aria-label="Filter the groups"><small id="count"></small>
    <div id="groups"></div>
  </div></section>
  <section><h2>Recent events</h2><div id="events" class="box"></div></section>
</main>
<script src="page.js"></script>
</html>
)html";

const std::string_view kPageScript = R"js("use strict";
const ROWS = 20;
const STATES = {down: "without a leader", warn: "with a problem", moving: "moving", up: "well"};
const byId = id => document.getElementById(id);
let groups = [];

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

function fillTable(id, rows, classOf) {
  const columns = Object.keys(rows[0] ?? {}).filter(key => rows.some(row => String(row[key]) !== ""));
  const head = element("tr", "", ...columns.map(key => element("th", "", key.replace("_", " "))));
  const line = row => element("tr", classOf(row), ...columns.map(key => element("td", "", [row[key]].flat().join(", "))));
  fill(id, rows.length ? [element("table", "", head, ...rows.map(line))] : []);
}

function showHosts(hosts) {
  const card = host => element("div", "host " + host.state, element("b", "", host.name), element("span", "", host.state),
    element("div", "", `${host.replicas} replicas, ${host.leaders} leading`), element("small", "", host.peer_urls.join(", ")));
  const zones = [...new Set(hosts.map(host => host.zone))].sort();
  fill("hosts", zones.map(zone => element("div", "", element("h3", "", zone && "zone " + zone),
    ...hosts.filter(host => host.zone === zone).map(card))));
}

const stateOf = group => !group.leader ? "down" : group.learners.length ? "moving" : group.problem ? "warn" : "up";

function drawMap() {
  fill("legend", Object.entries(STATES).map(([state, words]) =>
    element("span", state, `${groups.filter(group => stateOf(group) === state).length} ${words}`)));
  const colours = new Map([...byId("legend").children].map(each => [each.className, getComputedStyle(each).getPropertyValue("--state")]));
  const map = byId("map"), width = Math.max(byId("legend").clientWidth, 100);
  const side = Math.max(2, Math.min(20, Math.floor(Math.sqrt(width * 100 / groups.length))));
  const across = Math.floor(width / side);
  Object.assign(map, {width: across * side, height: Math.ceil(groups.length / across) * side});
  const pen = map.getContext("2d");
  groups.forEach((group, place) => {
    pen.fillStyle = colours.get(stateOf(group));
    pen.globalAlpha = stateOf(group) === "up" ? 0.35 : 1;
    pen.fillRect(place % across * side, Math.floor(place / across) * side, side - 1, side - 1);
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
  found.sort((left, right) => order.indexOf(stateOf(left)) - order.indexOf(stateOf(right)) || right.lag - left.lag);
  fill("count", [found.length > ROWS ? `The ${ROWS} worst of ${found.length}` : `${found.length} of ${groups.length}`]);
  fillTable("groups", found.slice(0, ROWS), stateOf);
}

function show(status) {
  groups = status.groups.filter(group => group.group !== "hosts");
  document.title = `${status.self}: ${status.summary}`;
  byId("head").className = status.ok ? "up" : status.groups.every(group => group.leader) ? "warn" : "down";
  fill("summary", [status.summary]);
  fill("problems", status.problems.slice(0, ROWS).map(text => element("li", "", text)));
  fill("waiting", status.waiting.map(text => element("li", "", `Placement: ${text}.`)));
  fill("source", [`As ${status.self} saw it at ${new Date().toLocaleTimeString()}`]);
  showHosts(status.hosts);
  fillTable("members", status.members, member => member.state);
  fill("moves", status.moves.map(move => element("span", "", `group ${move.group}: ${move.from || "new"} \u2192 ${move.to}`)));
  byId("sharded").hidden = !status.hosts.length;
  drawMap();
  listGroups();
  fillTable("events", status.events.slice(-ROWS).reverse(), event => event.level);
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

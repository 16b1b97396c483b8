import type { Figures } from '../harness/figures.js';
import { rotated, type Sample } from '../harness/launch.js';
import { count, digits, shownRatio, shownRounds, table } from '../harness/markdown.js';
import type { Order } from '../peers/driver.js';
import { measureRound } from '../peers/measure.js';
import { MEMOIR } from '../peers/places.js';
import { isInstalled, prepare, rowsFile, versionsOf } from '../peers/prepare.js';
import { Results } from '../peers/results.js';
import { ratioOf, type Ratio } from '../peers/statistics.js';
import { TITLES } from '../peers/titles.js';
import type { Workload } from '../peers/workload.js';
import type { Group } from './group.js';
import { MEMOIRS, peerTitle } from './peer-titles.js';
import type { Sizes } from './sizes.js';

const GO = 'go-memdb';
const SQLITE = 'better-sqlite3';
const WRITES: readonly Workload[] = ['W1', 'W2', 'W3', 'W4a', 'W4b', 'W11', 'W10a'];
const READS: readonly Workload[] = ['W5hit', 'W5miss', 'W6', 'W7', 'W8', 'W9s', 'W11read'];
const ALL: readonly Workload[] = [...WRITES, ...READS, 'W12', 'W12restore'];

/** Measures a round. Throws if the peers have read different rows. */
async function measurePeers(
  peers: readonly string[],
  options: Pick<Order, 'rows' | 'only' | 'memory' | 'lockstep'>,
  round: number,
): Promise<readonly Sample[]> {
  const { rows } = options;
  const common = { ...options, memoir: MEMOIR, cap: 20_000, data: rowsFile(rows) };
  const orders = rotated(peers, round).map((peer) => ({ ...common, peer }));
  const samples = (await measureRound(orders)).map((result, i) => ({ ...result, peer: orders[i]!.peer, rows, round }));
  const [mismatch] = new Results(rows, samples).mismatches();
  if (mismatch !== undefined) throw new Error(`${mismatch.peer} and ${mismatch.of} differ in ${mismatch.workload}`);
  return samples.map(({ peer, ns, bytes }) => ({
    order: { part: 'peers', rows, heap: 0, peer },
    round,
    figures: { ...ns, ...Object.fromEntries(Object.entries(bytes).map(([name, value]) => [`bytes.${name}`, value])) },
  }));
}

function preparePeers(peers: readonly string[], rows: number): Readonly<Record<string, string>> {
  return versionsOf(prepare({ peers, rows, smoke: false }).peers);
}

/** The peers to run: a smoke run installs none. */
function runnable(peers: readonly string[], { smoke }: Sizes): readonly string[] {
  return smoke ? peers.filter(isInstalled) : peers;
}

/** How many times as fast as go-memdb a peer is. */
function speedup(figures: Figures, peer: string, workload: Workload): Ratio {
  const timesOf = (one: string) => figures.byRound(figures.find('peers', { peer: one })!, workload);
  return ratioOf(timesOf(peer), timesOf(GO));
}

/** The peers whose memory is known. SQLite's is outside the heap. */
const ON_HEAP = [...MEMOIRS, GO];
const PEERS = [...ON_HEAP, SQLITE];

export const memdb: Group = {
  prepare: (sizes) => preparePeers(runnable(PEERS, sizes), sizes.usual),
  measure: (sizes, round) =>
    measurePeers(runnable(PEERS, sizes), { rows: sizes.usual, only: ALL, memory: round === 1, lockstep: true }, round),
  report(figures) {
    const first = figures.find('peers')!;
    const medians = (peers: readonly string[], name: string) =>
      peers.map((peer) => figures.find('peers', { peer })).map((order) => digits(order && figures.median(order, name)));
    const times = ALL.map((name) => [
      TITLES[name],
      ...medians(PEERS, name),
      ...MEMOIRS.map((peer) => shownRatio(speedup(figures, peer, name))),
    ]);
    const bytes = [
      ['indexes, versions and log, per row', ...medians(ON_HEAP, 'bytes.row')],
      ["the store's copy of the row", ...medians(ON_HEAP, 'bytes.copies')],
      ['an update, with 1,000 open views', ...medians(ON_HEAP, 'bytes.update')],
    ];
    const speedups = MEMOIRS.map((peer) => `${peerTitle(peer)}, times as fast as ${GO}`);
    return [
      `**Time**, in ns; ${count(first.rows)} rows, ${shownRounds(figures.rounds(first))}:`,
      table(['work', ...PEERS.map(peerTitle), ...speedups], times),
      '**Memory**, in bytes. go-memdb holds the rows that it is given, and memoir copies them:',
      table(['item', ...ON_HEAP.map(peerTitle)], bytes),
    ].join('\n\n');
  },
};

const COMMON: readonly Workload[] = ['W1', 'W2', 'W4a', 'W5hit', 'W6', 'W7', 'W8'];
const OTHERS = [...MEMOIRS, 'native-map', GO, SQLITE, 'tanstack-db', 'lokijs'];

/** The workloads that all stores support, in a small table: TanStack DB and LokiJS take too long with the usual one. */
export const others: Group = {
  prepare: (sizes) => preparePeers(runnable(OTHERS, sizes), sizes.few),
  measure: (sizes, round) =>
    measurePeers(runnable(OTHERS, sizes), { rows: sizes.few, only: COMMON, memory: false, lockstep: true }, round),
  report(figures) {
    const orders = OTHERS.flatMap((peer) => figures.find('peers', { peer }) ?? []);
    const rows = COMMON.map((name) => [TITLES[name], ...orders.map((order) => digits(figures.median(order, name)))]);
    return [
      `**Time**, in ns; ${count(orders[0]!.rows)} rows, ${shownRounds(figures.rounds(orders[0]!))}:`,
      table(['work', ...orders.map(({ peer }) => peerTitle(String(peer)))], rows),
    ].join('\n\n');
  },
};

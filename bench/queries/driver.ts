import { deepStrictEqual } from 'node:assert';

import type { Order } from '../harness/launch.js';
import { bytesInUse, sink, Stopwatch, type Measured } from '../harness/measure.js';
import type { Mode } from '../harness/mode.js';
import { deltasByHand, functions, FUNCTIONS } from './adapters/by-hand.js';
import { DECLARED, liveByDeltas, newestComments } from './adapters/memoir.js';
import { sqlite } from './adapters/sqlite.js';
import { tanstack } from './adapters/tanstack.js';
import type { Peer } from './peer.js';
import { loadTracker, writerOf, type Tracker } from './tracker.js';
import { QUERIES, QUERY_NAMES, Workload, type QueryName, type TableName } from './workload.js';

interface QueriesOrder extends Order {
  readonly mode: Mode;
  /** Rounds within the process. */
  readonly repeats: number;
  /** The time of one measurement, in ms. */
  readonly budget: number;
  /** True to measure memory, which takes full garbage collections. */
  readonly weigh: boolean;
  /** The number of live queries with different parameters. */
  readonly others: number;
}

const order = JSON.parse(process.argv[2]!) as QueriesOrder;
const data = new Workload(order.rows);
const series: Record<string, number[]> = {};

function record(name: readonly string[], value: number): void {
  (series[name.join('/')] ??= []).push(value);
}

/** Microseconds per operation, in ever larger steps until the time is used. `prepare` is not timed. */
function timeEach<A>(prepare: () => A, operation: (input: A) => unknown): number {
  let [ms, done] = [0, 0];
  for (let size = 1; ms < order.budget; size = Math.min(size * 2, 256)) {
    const inputs = Array.from({ length: size }, prepare);
    const watch = new Stopwatch().start();
    for (const input of inputs) operation(input);
    ms += watch.stop();
    done += size;
  }
  return (ms * 1000) / done;
}

function timeChanges(peer: Peer, table: TableName): number {
  return timeEach(
    () => data.change(table),
    (row) => peer.write(table, row),
  );
}

/** Measures the first result of a live query and its changes. `isLast` adds its memory, and checks its result. */
async function measureLive(peer: Peer, query: QueryName, isLast: boolean, rounds: number): Promise<void> {
  const weighs = order.weigh && isLast && peer.runsAgain !== true;
  const before = weighs ? bytesInUse() : 0;
  const watch = new Stopwatch().start();
  const watched = await peer.watch(query);
  record([peer.name, query, 'first'], watch.stop());
  if (weighs) record([peer.name, query, 'bytes'], bytesInUse() - before);
  for (const table of peer.issuesOnly === true ? (['issues'] as const) : QUERIES[query].tables)
    for (let i = 0; i < rounds; i++) record([peer.name, query, table], timeChanges(peer, table));
  if (isLast) deepStrictEqual(watched.read(), data.expected(query), `${peer.name} has a wrong result for ${query}`);
  await watched.stop();
}

function measureOnce(store: Tracker, query: QueryName): void {
  const forms = { memoir: DECLARED[query], 'a function': FUNCTIONS[query] };
  for (const [name, run] of Object.entries(forms)) {
    const time = timeEach(
      () => run,
      () => (sink.sum += store.read<readonly unknown[]>(run).length),
    );
    record([name, query, 'once'], time);
  }
}

/** Times a write that affects one of several live queries, each of which shows the comments of one issue. */
function measureAmong(store: Tracker, queries: number): number {
  let [results, writes] = [0, 0];
  const subscriptions = Array.from({ length: queries }, (_, issue) =>
    store.live(newestComments(issue)).subscribe(() => results++),
  );
  const write = writerOf(store);
  const id = data.comments.length;
  const time = timeEach(
    () => (data.comments[id] = { id, issue: 0, text: `version ${writes++}` }),
    (row) => write('comments', row),
  );
  deepStrictEqual(results, queries + writes, 'each write must lead to one result');
  for (const subscription of subscriptions) subscription.unsubscribe();
  return time;
}

/** The forms take turns on one store, so that a change of the machine's speed affects both sides of a ratio. */
async function measureMemoir(): Promise<void> {
  const store = loadTracker(data, order.mode);
  const peers = [liveByDeltas(store), deltasByHand(store)];
  for (let round = 1; round <= order.repeats; round++) {
    for (const query of QUERY_NAMES) {
      for (const peer of peers) await measureLive(peer, query, round === order.repeats, 1);
      measureOnce(store, query);
    }
    record(['memoir', 'alone'], measureAmong(store, 1));
    record(['memoir', 'among'], measureAmong(store, order.others));
    peers.reverse();
  }
  await measurePeer(functions(store));
}

/** Subscribes once to each query, since that takes some peers seconds. */
async function measurePeer(peer: Peer): Promise<void> {
  for (const query of QUERY_NAMES) await measureLive(peer, query, true, peer.runsAgain === true ? 1 : order.repeats);
}

if (order.part === 'memoir') await measureMemoir();
else await measurePeer(await (order.part === 'tanstack' ? tanstack(data) : sqlite(data)));
console.log(JSON.stringify({ figures: {}, series } satisfies Measured));
process.exit(0);

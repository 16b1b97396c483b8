import { openStore } from 'memoir';
import { sessionTables } from 'memoir/commands';
import { fileLog } from 'memoir/log/file';

import { randomFrom } from '../peers/random.js';
import { commandsOn, quotas } from './commands.js';
import { events } from './events.js';
import { projectionsOf } from './projections.js';
import { rowTexts, type Built, type RowTexts } from './rows.js';

const NODES = 20;
const NAMESPACES = ['a', 'b', 'c'];
const JOBS_PER_ROUND = 8;
const ALLOCATIONS_PER_JOB = 5;
/** Without the events of failed nodes. A job is submitted and evaluated, and each allocation is placed and stopped. */
const EVENTS_PER_ROUND = NODES + JOBS_PER_ROUND * (3 + 2 * ALLOCATIONS_PER_JOB);
const ROUND_MS_MAX = 1_400_000;
/** The share of rounds in which a node fails. */
const FAILURES = 0.02;

interface Release {
  /** That of all five projections. */
  readonly version: number;
  readonly codeVersion?: string;
}

/** The release that writes the log. */
const WRITER = { version: 1, codeVersion: 'first' };

/** By case, the release that opens the log. */
export const RELEASES: Readonly<Record<string, Release>> = {
  rebuild: { version: 2 },
  opening: { version: 1 },
  recorded: WRITER,
};

function open(dir: string, { version, codeVersion }: Release, clock = Date.now) {
  const projections = projectionsOf(version);
  return openStore({
    tables: { quotas, ...sessionTables() },
    events,
    projections,
    commands: commandsOn(projections[0]),
    timers: 'manual',
    log: fileLog({ dir, isCopy: false }),
    codeVersion,
    clock,
  });
}

type Scheduler = Awaited<ReturnType<typeof open>>;

/** Writes a log with about `count` events, and returns the open store. */
export async function writeMemoir(dir: string, count: number): Promise<Scheduler> {
  const next = randomFrom(1);
  const random = (): number => next() / 2 ** 32;
  let now = Date.UTC(2026, 0, 1);
  const store = await open(dir, WRITER, () => now);
  const nodes = Array.from({ length: NODES }, (_, i) => ({ id: `n${i}`, dc: `dc${i % 3}`, capacity: 2000 }));
  await Promise.all(NAMESPACES.map((ns) => store.run('setQuota', { ns, cpu: 9000 })));
  await Promise.all(nodes.map((node) => store.run('register', node)));
  let running: readonly string[] = [];
  // In each round, the jobs of the previous round stop, all nodes report, and new jobs are placed.
  for (let round = 0; round < count / EVENTS_PER_ROUND; round++) {
    now += Math.floor(random() * ROUND_MS_MAX);
    await Promise.all([
      ...running.map((id) => store.run('stop', { id })),
      ...nodes.map(({ id }) => store.run('heartbeat', { id, load: random() })),
      ...Array.from({ length: JOBS_PER_ROUND }, (_, i) => store.run('submit', jobOf(round, i))),
    ]);
    const pending = store.read(({ evals }) => [...evals.scan()].filter(({ status }) => status === 'pending'));
    await Promise.all(pending.map(({ id }) => store.run('evaluate', id)));
    running = [...new Set(pending.map(({ job }) => job))];
    if (random() < FAILURES) await store.run('expire', { id: nodes[round % NODES]!.id });
  }
  return store;
}

/** The sums of `cpu` are exact in binary, so they do not depend on the order of additions. */
function jobOf(round: number, i: number) {
  const ns = NAMESPACES[i % NAMESPACES.length]!;
  return { id: `j${round}-${i}`, ns, count: ALLOCATIONS_PER_JOB, cpu: 100.125 + i, labels: { a: '1', z: '2' } };
}

export function rowsInMemoir(store: Scheduler): RowTexts {
  return store.read((db) => rowTexts((table) => (db[table] as { scan(): Iterable<object> }).scan()));
}

/** Times an opening until each index has answered a read. */
export async function openMemoir(dir: string, release: Release): Promise<Built> {
  const begin = performance.now();
  await using store = await open(dir, release);
  store.read((db) => [db.nodes.first('byFree'), db.allocs.first('byJob'), db.allocs.first('byNode')]);
  return { ms: performance.now() - begin, rows: rowsInMemoir(store) };
}

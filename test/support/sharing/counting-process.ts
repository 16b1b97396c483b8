/**
 * A process with a store on a shared log: `node counting-process OPTIONS`. Its clients add to counters and read them,
 * one operation after the other, until the input has a line. It writes a line of JSON for each call and each answer.
 * After a second line of input, it reports its state and ends.
 */
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

import { openStore, type SharedStore, type View } from '../../../src/entries/index.js';
import { openLog, tables, type Engine } from './counters.js';

export interface ProcessOptions {
  readonly engine: Engine;
  readonly urls: readonly string[];
  readonly log: string;
  readonly writers: 'one' | 'many';
  readonly process: string;
  readonly clients: number;
  /** The pause of a client between two operations, in ms. */
  readonly pauseMs: number;
}

export type Line =
  | { readonly call: string; readonly at: number; readonly counter: string; readonly adds: boolean }
  | { readonly answer: string; readonly at: number; readonly value: number }
  | { readonly role: string; readonly at: number }
  | { readonly isIdle: true }
  | { readonly hash: string; readonly head: number };

const COUNTERS = 4;
const RETRY_MS = 20;

const options = JSON.parse(process.argv[2]!) as ProcessOptions;
const { engine, urls, log, writers, clients, pauseMs } = options;
const ending = new AbortController();
const input = createInterface({ input: process.stdin });
input.on('line', () => ending.abort());

const say = (line: Line): void => void writeSync(1, `${JSON.stringify(line)}\n`);
/** The clock that all processes of the machine share. */
const now = (): number => Number(process.hrtime.bigint() / 1000n) / 1000;

const store = await openStore({
  tables,
  log: openLog(engine, urls, { name: log, writers, keep: { batches: 2000 }, snapshotEvery: { batches: 1500 } }),
  stateHash: true,
  keep: { batches: 2000 },
  retain: { batches: 2000 },
  onError: (error) => console.error(options.process, error),
});
store.writer().subscribe(({ role }) => say({ role, at: now() }));

await Promise.all(Array.from({ length: clients }, (_, client) => run(`${options.process}-${client}`)));
say({ isIdle: true });
await once(input, 'line');
await store.sync();
store.check();
say({ hash: store.stateHash(), head: store.head });
await store.close();
input.close();

async function run(client: string): Promise<void> {
  for (let n = 0; !ending.signal.aborted; n++) {
    const id = `${client}-${n}`;
    const counter = `c${(n * 7 + client.length) % COUNTERS}`;
    // Every fourth operation reads.
    const adds = n % 4 !== 3;
    if (adds && writers === 'one' && store.role === 'reader') {
      await sleep(RETRY_MS);
      continue;
    }
    say({ call: id, at: now(), counter, adds });
    const value = adds ? await add(store, id, counter) : await read(counter, n);
    if (value !== undefined) say({ answer: id, at: now(), value });
    if (pauseMs > 0) await sleep(pauseMs);
  }
}

/** With many writers, two reads in three are transactions that append nothing. They must respect real time, too. */
async function read(counter: string, n: number): Promise<number | undefined> {
  const valueIn = ({ counters }: Pick<View<typeof tables>, 'counters'>): number => counters.get(counter)?.value ?? 0;
  try {
    if (writers === 'many' && n % 3 === 0) return (await store.transact(valueIn)).result;
    if (writers === 'many' && n % 3 === 1) return (await store.transactAsync(valueIn)).result;
    await store.sync();
    return valueIn(store.now());
  } catch {
    return undefined;
  }
}

/** Repeats a transaction with its id until it is known whether it was committed. */
async function add(to: SharedStore<typeof tables>, id: string, counter: string): Promise<number | undefined> {
  while (!ending.signal.aborted) {
    try {
      await to.transact(
        (tx) => {
          const value = (tx.counters.get(counter)?.value ?? 0) + 1;
          tx.counters.put({ name: counter, value });
          tx.additions.insert({ id, counter, value });
        },
        { id },
      );
      return to.now().additions.getOrThrow(id).value;
    } catch {
      await sleep(RETRY_MS);
    }
  }
  return undefined;
}

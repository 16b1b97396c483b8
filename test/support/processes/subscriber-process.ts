/**
 * Writes to a store and runs two subscriptions, until it is killed: `node subscriber-process DIR SEED OPTIONS`. Each
 * subscription appends its messages to a journal: `named` to the file `DIR.journal`, and `exact` to PostgreSQL, with
 * its position. After SIGUSR2, the process stops writing, and prints the state of the store.
 */
import { appendFileSync, writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';
import pg from 'pg';
import { concatMap, delay, NEVER, retry, type Observable } from 'rxjs';

import { openStore, table, type ChangeMessage } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { postgresLog } from '../../../src/entries/log-postgres.js';
import { TestRandom } from '../random/test-random.js';

export interface SubscriberOptions {
  readonly log: 'folder' | 'postgres';
  /** Of the database with the tables `journal` and `positions`, whose rows have the value of `log` as their key. */
  readonly url: string;
  /** Each subscription hangs once it has handled these messages, while further ones are emitted. */
  readonly hangsAfter: Handled | undefined;
}

export interface Handled {
  readonly kind: 'chunk' | 'batch';
  readonly count: number;
}

/** A message in a journal. */
export interface JournalEntry {
  readonly marker: string | undefined;
  readonly changes: readonly (readonly [key: number, before: number | null, after: number | null])[];
  readonly events: readonly number[];
}

/** The events have the numbers from 1 to `eventCount`. */
export interface StoreState {
  readonly rows: readonly (readonly [key: number, value: number])[];
  readonly eventCount: number;
}

/** About half of them stay, so a load has at least three chunks. */
const ROWS = 2400;
/** How long messages wait in the operators, so that each kill hits some that are read but not handled. */
const DELAY_MS = 30;

const Cell = t.strict({ id: t.number, value: t.number });
const tables = { cells: table(Cell, { primaryKey: 'id' }), counters: table(Cell, { primaryKey: 'id' }) };
const events = { Counted: t.strict({ n: t.number }) };
type Message = ChangeMessage<Pick<typeof tables, 'cells'>, typeof events>;

const [dir, seed, json] = process.argv.slice(2) as [string, string, string];
const { log, url, hangsAfter } = JSON.parse(json) as SubscriberOptions;
const random = new TestRandom(Number(seed));
const say = (line: string): void => void writeSync(1, `${line}\n`);
const ending = new AbortController();
process.on('SIGUSR2', () => ending.abort());

const target = new pg.Pool({ connectionString: url, max: 1, options: '-c synchronous_commit=off' });
const store = await (log === 'folder'
  ? openStore({ tables, events, environment: 'test', log: fileLog({ dir }) })
  : openStore({
      tables,
      events,
      environment: 'test',
      log: postgresLog({ connectionString: url, name: 'log', writers: 'many', takeoverMs: 500 }),
    }));
await store.transact((tx) => {
  if (tx.counters.has(0)) return;
  tx.counters.insert({ id: 0, value: 0 });
  for (let id = 0; id < ROWS; id++) tx.cells.insert({ id, value: 0 });
});

/** Grows whenever `exact` begins in any process. A statement of a former owner that arrives late has no effect. */
let epoch = 0;

async function loadPosition(): Promise<string | null> {
  const text = 'update positions set epoch = epoch + 1 where log = $1 returning epoch, position';
  const [row] = (await target.query<{ epoch: number; position: string | null }>(text, [log])).rows;
  epoch = row!.epoch;
  return row!.position;
}

async function saveWithPosition(entry: string, position: string): Promise<void> {
  const text = `with moved as (update positions set position = $1 where log = $2 and epoch = $3 returning log)
    insert into journal (log, entry) select log, $4 from moved`;
  const { rowCount } = await target.query(text, [position, log, epoch, entry]);
  if (rowCount === 0) throw new Error('another subscriber has taken over');
}

function entryOf(message: Message): JournalEntry {
  return {
    marker: message.marker,
    changes: message.changes.map(({ key, before, after }) => [key, before?.value ?? null, after?.value ?? null]),
    events: message.events.map(({ data }) => data.n),
  };
}

function record(name: string, messages: Observable<Message>, save: (entry: string, position: string) => unknown): void {
  let count = 0;
  const handle = async (message: Message): Promise<void> => {
    await save(JSON.stringify(entryOf(message)), message.position);
    message.ack();
    const kind = message.marker ?? (message.load === undefined ? 'batch' : 'chunk');
    if (kind === hangsAfter?.kind) count++;
    say(`${name} ${kind}`);
  };
  messages
    .pipe(
      delay(DELAY_MS),
      concatMap((message) => (count === hangsAfter?.count ? NEVER : handle(message))),
      retry({ delay: 10 }),
    )
    .subscribe();
}

const selection = { initial: true, tables: ['cells'], events: ['Counted'], from: 1 } as const;
// The line break comes first, to end a line that a kill has torn.
record('named', store.changes({ ...selection, name: 'named' }), (entry) =>
  appendFileSync(`${dir}.journal`, `\n${entry}`),
);
// A folder has one process, so the position alone is enough there.
const owner = log === 'postgres' && { name: 'exact' };
record('exact', store.changes({ ...selection, ...owner, after: loadPosition }), saveWithPosition);
say('open');

while (!ending.signal.aborted) {
  await store.transact((tx) => {
    const n = tx.counters.getOrThrow(0).value + 1;
    tx.counters.put({ id: 0, value: n });
    tx.cells.delete(random.below(ROWS));
    tx.cells.put({ id: random.below(ROWS), value: n });
    tx.emit('Counted', { n });
  });
  await sleep(random.below(10));
}
const state = store.read((db): StoreState => ({
  rows: [...db.cells.scan()].map(({ id, value }) => [id, value]),
  eventCount: db.counters.getOrThrow(0).value,
}));
console.log(JSON.stringify(state));

import { execFileSync } from 'node:child_process';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { FOLDER } from '../durable/places.js';
import { bytesInUse, collectYoung, sink, type Measured } from '../harness/measure.js';
import { warmUp } from '../harness/warm-up.js';
import { openBank, openEvents, pay, QUIET_ACCOUNTS, QUIET_EVENTS, writeEvents, type Bank } from './bank.js';

// The parts that measure a log in files. Times are wall-clock times, since they include I/O.

interface StoredOrder {
  /** The number of transactions. */
  readonly rows: number;
  readonly times: number;
  readonly hasSqlite: boolean;
}

const folderOf = ({ rows }: StoredOrder): string => join(process.env[FOLDER]!, `bank-${rows}`);

export async function timed(work: () => unknown): Promise<number> {
  const begin = performance.now();
  await work();
  return performance.now() - begin;
}

/** Writes the folder that the other parts read. */
export async function storedWrite(order: StoredOrder): Promise<Measured> {
  const dir = folderOf(order);
  const bank = await openBank({ dir, fsync: 'never' });
  await pay(bank, order.rows, order.rows, 256);
  await bank.close();
  const bytesOf = (kind: string): number =>
    readdirSync(dir).reduce((sum, name) => sum + (name.startsWith(kind) ? statSync(join(dir, name)).size : 0), 0);
  if (order.hasSqlite) writeEvents(dir, order.rows);
  return { figures: { log: bytesOf('log-'), indexes: bytesOf('index-'), snapshots: bytesOf('snapshot-') } };
}

/** Opens the store, and reads one old state: the first, so that nothing is cached or compiled. */
export async function storedOpening(order: StoredOrder): Promise<Measured> {
  const before = bytesInUse();
  const begin = performance.now();
  await using bank = await openBank({ dir: folderOf(order) });
  bank.read((db) => db.accounts.first());
  const open = performance.now() - begin;
  const memory = bytesInUse() - before;
  const offset = 1 + Math.floor(Math.random() * order.rows);
  const point = Math.random() < 0.5 ? offset : new Date(bank.batch(offset).at);
  return { figures: { open, memory, asOf: await timed(() => (sink.sum += bank.asOf(point).accounts.first()!.cents)) } };
}

/** The time of a read of each quiet account, in ms for one. */
export async function timePerAccount(read: (account: string) => number | Promise<number>): Promise<number> {
  collectYoung();
  const begin = performance.now();
  for (let i = 0; i < QUIET_ACCOUNTS; i++)
    if ((await read(`account-${i}`)) !== QUIET_EVENTS) throw new Error(`account-${i} lacks events`);
  return (performance.now() - begin) / QUIET_ACCOUNTS;
}

type EventRow = { readonly data: string };

const parse = (row: unknown): unknown => JSON.parse((row as EventRow).data);

export async function storedReads(order: StoredOrder): Promise<Measured> {
  const dir = folderOf(order);
  await using bank = await openBank({ dir });
  const database = order.hasSqlite ? openEvents(dir) : undefined;
  const select = database?.prepare('select * from events where stream = ? order by position');
  const pass = async () => ({
    stream: await timePerAccount((id) => [...bank.stream(id).read()].length),
    history: await timePerAccount((id) => bank.history('accounts', id).length),
    ...(select && { sqlite: await timePerAccount((id) => Array.from(select.iterate(id), parse).length) }),
  });
  // This also fills the page cache.
  await warmUp(pass);
  const series: Record<string, number[]> = { stream: [], history: [], sqlite: [] };
  for (let round = 0; round < order.times; round++)
    for (const [name, ms] of Object.entries(await pass())) series[name]!.push(ms);
  return { figures: {}, series };
}

export async function storedFollow(order: StoredOrder): Promise<Measured> {
  const dir = folderOf(order);
  await using bank = await openBank({ dir });
  const database = order.hasSqlite ? openEvents(dir) : undefined;
  const before = bytesInUse();
  const follow = await timed(() => followAll(bank));
  const followMemory = bytesInUse() - before;
  const sqliteFollow = await timed(() => {
    for (const row of database?.prepare('select * from events order by offset').iterate() ?? []) parse(row);
  });
  return { figures: { follow, followMemory, ...(database && { sqliteFollow }) } };
}

async function followAll(bank: Bank): Promise<void> {
  for await (const { offset } of bank.follow({ from: 1 })) if (offset === bank.head) return;
}

/** The time of a call of the command line, with its start-up. */
export function timeCommand(...args: readonly string[]): Promise<number> {
  const program = join(import.meta.dirname, '../../../../dist/cli/memoir.js');
  return timed(() => execFileSync(process.execPath, [program, ...args]));
}

export async function storedCommands(order: StoredOrder): Promise<Measured> {
  const run = (command: string, ...args: string[]) => timeCommand(command, folderOf(order), 'accounts', ...args);
  const at = String(1 + Math.floor(Math.random() * order.rows));
  return { figures: { history: await run('history', 'account-7'), rows: await run('rows', '--at', at) } };
}

/** Synced commits, 64 in flight, in turns: with indexes and checkpoints, and with a `keep` that leaves them out. */
export async function storedCommits(order: StoredOrder): Promise<Measured> {
  const { rows, times } = order;
  await using retaining = await openBank({ dir: `${folderOf(order)}-retaining` });
  await using bounded = await openBank({ dir: `${folderOf(order)}-bounded` }, { keep: { batches: 100_000 } });
  return await commitInTurns({ retaining, bounded }, rows, times);
}

export async function commitInTurns(
  { retaining, bounded }: Record<'retaining' | 'bounded', Bank>,
  rows: number,
  times: number,
): Promise<Measured> {
  const series = { retaining: [] as number[], bounded: [] as number[] };
  for (let round = 0; round < times; round++) {
    // A turn is long enough for snapshots and saved indexes; what is left of them slows the other store down.
    series.retaining.push(await timed(() => pay(retaining, retaining.head + rows, rows, 64)));
    series.bounded.push(await timed(() => pay(bounded, bounded.head + rows, rows, 64)));
  }
  return { figures: {}, series };
}

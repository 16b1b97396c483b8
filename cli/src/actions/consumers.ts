import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import type { ConsumerChange, ConsumerChangeReport } from 'memoir/control';
import { decodePositions, offsetAtTime, storedConsumers } from 'memoir/internal';
import type { ByteLog, FollowedLog, PositionStore } from 'memoir/log';
import { fileLog } from 'memoir/log/file';

import { OWN_LIBRARY } from '../data/definitions.js';
import { explainLocked, Folder } from '../data/folder.js';
import { locate, type DataOptions } from '../data/locate.js';
import { parseTime } from '../data/source.js';
import { EXIT, Failure } from '../failure.js';
import { changeText, printConsumers } from '../output/consumers-text.js';
import type { Terminal } from '../output/terminal.js';
import type { PostgresLog } from '../postgres/postgres-log.js';
import { claimStore } from '../stores/claim-store.js';

interface Options extends DataOptions {
  readonly after?: string;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

type Stored = Folder | PostgresLog;
type Arguments = [data: string, action: ConsumerChange['action'] | 'list', name: string | undefined, options: Options];

export async function runConsumers(terminal: Terminal, ...[data, action, name, options]: Arguments): Promise<void> {
  const { after, dryRun = false, json = false } = options;
  if (action === 'seek' && after === undefined) throw new Failure(EXIT.usage, 'seek needs --after');
  if (action !== 'seek' && after !== undefined) throw new Failure(EXIT.usage, '--after is only for seek');
  if (action === 'list' && name !== undefined) throw new Failure(EXIT.usage, 'list takes no name');
  const stored = await locate(data, options);
  await stored.inspect();
  if (action === 'list') {
    const answer = await stored.askProgram({ kind: 'listConsumers' });
    return printConsumers(terminal, answer?.consumers ?? (await reading(stored, (admin) => admin.list())), json);
  }
  if (name === undefined) throw new Failure(EXIT.usage, `${action} needs the name of a consumer`);
  await using _claim = dryRun ? undefined : await claimStore(data, options);
  const change: ConsumerChange =
    action === 'seek' ? { name, action, after: await offsetOf(stored, after!), dryRun } : { name, action, dryRun };
  const answer = await stored.askProgram({ kind: 'changeConsumer', change });
  const report = answer?.report ?? (await changeInLog(stored, change));
  await terminal.write(`${json ? JSON.stringify({ ...change, ...report }) : changeText(change, report)}\n`);
}

async function offsetOf(stored: Stored, point: string): Promise<number> {
  if (/^\d+$/.test(point)) return Number(point);
  if (point === 'latest') return (await stored.inspect()).head;
  const time = parseTime(point);
  return reading(stored, async (_, log) => {
    const offset = await offsetAtTime(log, time);
    if (offset >= log.floor || offset === 0) return offset;
    throw new Failure(EXIT.usage, `batches after ${point} may be deleted: --after ${offset} repeats all that remain`);
  });
}

async function changeInLog(stored: Stored, change: ConsumerChange): Promise<ConsumerChangeReport> {
  // A change that is refused does not open the log for writing.
  const preview = await reading(stored, (admin) => admin.change({ ...change, dryRun: true }));
  if (change.dryRun === true) return preview;
  const log = await (stored instanceof Folder
    ? fileLog({ dir: stored.dir }).open().catch(explainLocked)
    : stored.join());
  try {
    return await storedConsumers(log, log.positions!).change(change);
  } finally {
    await log.close();
  }
}

/** Takes no lock, and writes nothing. */
async function reading<A>(
  stored: Stored,
  read: (admin: ReturnType<typeof storedConsumers>, log: FollowedLog) => Promise<A>,
): Promise<A> {
  // Before the log, so that no position is ahead of it.
  const inFolder = stored instanceof Folder ? await readPositions(join(stored.dir, 'consumers')) : undefined;
  const log: FollowedLog & Pick<ByteLog, 'positions'> = await (await stored.toRead(OWN_LIBRARY)).follow();
  try {
    return await read(storedConsumers(log, inFolder ?? log.positions!), log);
  } finally {
    await log.close();
  }
}

async function readPositions(path: string): Promise<PositionStore> {
  const positions = await readFile(path).then(decodePositions, (error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  });
  if (positions === undefined)
    throw new Failure(EXIT.damaged, `${path} is damaged: remove it, and consumers begin like new ones`);
  return { load: () => Promise.resolve(positions), save: () => Promise.reject(new Error(`${path} is only read`)) };
}

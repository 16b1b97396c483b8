import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { checkStoreName, toFileName } from 'memoir/internal';
import type { Round } from 'memoir/internal/s3';

import type { UpdateOptions } from '../actions/update-backup.js';
import { folderAt } from '../data/locate.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import { rangeText } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { resemblesAddress } from '../postgres/connection-url.js';
import { withBucket } from './bucket.js';

interface Options extends UpdateOptions {
  /** In ms. */
  readonly retain?: number;
  readonly environment?: string;
  readonly newGeneration?: boolean;
}

interface Rounds {
  readonly dir: string;
  readonly run: () => Promise<Round | undefined>;
  readonly print: (round: Round) => Promise<void>;
}

/** Without `--every`, a signal simply ends the process: the backup is valid at every moment. */
export function backUpToS3(terminal: Terminal, from: string, url: string, options: Options): Promise<void> {
  const { every, json, environment, newGeneration, keepHistory, retain: retainMs } = options;
  const dir = sourceDir(from, options);
  // Before the client loads, so that an early signal is followed by a round, too.
  const schedule = every === undefined ? undefined : { seconds: every, signal: terminal.signal };
  let progress: ReadProgress | undefined;
  return withBucket(url, { onTransfer: (count) => progress?.bytes(count) }, async ({ s3, store }) => {
    const onWarning = (message: string): void => terminal.warn(`memoir: ${message}`);
    const policy = { environment, newGeneration, keepHistory, retainMs };
    const writer = new s3.BackupWriter({ host: s3.nodeHost(), dir, store, now: Date.now, onWarning, ...policy });
    await using _closing = { [Symbol.asyncDispose]: () => writer.close() };
    const run = (): Promise<Round | undefined> => {
      progress = new ReadProgress(terminal, `uploading to ${store.url}`);
      return writer.update();
    };
    const print = (round: Round): Promise<void> =>
      terminal.write(`${json === true ? JSON.stringify({ url: store.url, ...round }) : roundText(store.url, round)}\n`);
    if (schedule !== undefined) return await repeat(terminal, { dir, run, print }, schedule.seconds, schedule.signal);
    const round = await run();
    if (round === undefined) throw new Failure(EXIT.unreadable, `${dir} has no data: ${store.url} was not changed`);
    await print(round);
  });
}

/** The folder need not exist yet. */
function sourceDir(from: string, { store }: Options): string {
  if (resemblesAddress(from)) throw new Failure(EXIT.usage, 'only a folder can be backed up to S3');
  if (store === undefined) return folderAt(from).dir;
  checkStoreName(store);
  return join(from, 'stores', toFileName(store));
}

/** The last round begins after the signal, so it has all earlier writes. If it fails, so does the command. */
async function repeat(
  terminal: Terminal,
  { dir, run, print }: Rounds,
  seconds: number,
  signal: AbortSignal,
): Promise<void> {
  let isWorking = false;
  let warning: string | undefined;
  for (;;) {
    const isLast = signal.aborted;
    const nextAt = performance.now() + seconds * 1000;
    let problem: string | undefined;
    try {
      const round = await run();
      if (round === undefined) problem = `${dir} has no data yet`;
      else if (round.copied > 0 || round.isReplaced || !isWorking) await print(round);
    } catch (error) {
      if (isLast || !isMemoirError(error) || !['LogRefused', 'LogLocked'].includes(error.code)) throw error;
      problem = error.message;
    }
    if (isLast) return;
    if (problem !== undefined && problem !== warning)
      terminal.warn(`memoir: ${problem}. Trying again every ${seconds} s`);
    warning = problem;
    isWorking = problem === undefined;
    await sleep(Math.max(0, nextAt - performance.now()), undefined, { signal }).catch(() => undefined);
  }
}

function roundText(url: string, round: Round): string {
  const copied = round.isReplaced ? 'all copied again after an erasure' : `${round.copied} new`;
  return `${url}: generation ${round.generation}, ${rangeText(round)}, ${copied}`;
}

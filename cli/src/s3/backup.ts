import { once } from 'node:events';

import type { BackupOptions, BackupRound, startBackup } from 'memoir/s3';

import type { UpdateOptions } from '../actions/update-backup.js';
import { folderAt } from '../data/locate.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import { rangeText } from '../output/log-facts.js';
import { ReadProgress } from '../output/read-progress.js';
import type { Terminal } from '../output/terminal.js';
import { resemblesAddress } from '../postgres/connection-url.js';
import { needingAws, throwWithAdvice } from './bucket.js';

interface Options extends UpdateOptions {
  /** The retention period, in ms. */
  readonly retain?: number;
  readonly environment?: string;
  readonly newGeneration?: boolean;
  readonly failFast?: boolean;
}

/** Without `--every`, a signal simply ends the process: the backup is valid at every moment. */
export async function backUpToS3(terminal: Terminal, from: string, to: string, options: Options): Promise<void> {
  const { every, json, store, environment, newGeneration, keepHistory, retain: retainMs } = options;
  if (resemblesAddress(from)) throw new Failure(EXIT.usage, 'only a folder can be backed up to S3');
  const dir = store === undefined ? folderAt(from).dir : from;
  // Listen for signals before the client loads, so that an early signal is also followed by a last upload.
  const schedule = every === undefined ? undefined : { seconds: every, signal: terminal.signal };
  const s3 = await needingAws(import('memoir/s3'));
  const { url } = (await import('memoir/internal/s3')).parseS3Url(to);
  const upload = { dir, store, url, environment, newGeneration, keepHistory, retainMs };
  const print = (round: BackupRound): Promise<void> =>
    terminal.write(`${json === true ? JSON.stringify({ url, ...round }) : roundText(url, round)}\n`);
  // A script may stop its server when this command exits, so an expired key must not end the command by default.
  const { failFast = false } = options;
  if (schedule !== undefined)
    return repeat(terminal, { ...upload, failFast }, { ...schedule, start: s3.startBackup, print }).catch(
      throwWithAdvice,
    );
  const onTransfer = new ReadProgress(terminal, `uploading to ${url}`).bytes;
  const onError = ({ message }: Error): void => terminal.warn(`memoir: ${message}`);
  const round = await s3.updateBackup({ ...upload, onTransfer, onError }).catch(throwWithAdvice);
  if (round === undefined) throw new Failure(EXIT.unreadable, `${store ?? dir} has no data: ${url} was not changed`);
  await print(round);
}

interface Repetition {
  readonly seconds: number;
  readonly signal: AbortSignal;
  readonly start: typeof startBackup;
  readonly print: (round: BackupRound) => Promise<void>;
}

/** The last round begins after the signal, so it has all earlier writes. If it fails, so does the command. */
async function repeat(terminal: Terminal, upload: BackupOptions, repetition: Repetition): Promise<void> {
  const { seconds, signal, start, print } = repetition;
  const warnOfRetry = (problem: string): void => terminal.warn(`memoir: ${problem}. Trying again every ${seconds} s`);
  const failure = new AbortController();
  const ending = AbortSignal.any([signal, failure.signal]);
  let progress: ReadProgress | undefined;
  const backup = start({
    ...upload,
    everyMs: seconds * 1000,
    onTransfer: (count) => (progress ??= new ReadProgress(terminal, `uploading to ${upload.url}`)).bytes(count),
    async onRound(round) {
      const previous = backup.status().state;
      progress = undefined;
      if (round === undefined) {
        if (previous !== 'empty') warnOfRetry(`${upload.store ?? upload.dir} has no data yet`);
      } else if (round.copied > 0 || round.isReplaced || previous !== 'running') await print(round);
    },
    onError({ message, isWarning }) {
      if (isWarning === true) terminal.warn(`memoir: ${message}`);
      else if (backup.status().state === 'retrying') warnOfRetry(message);
    },
    onEnd: () => failure.abort(),
  });
  if (!ending.aborted) await once(ending, 'abort');
  await backup.stop().catch((error: unknown) => {
    // For the command, a folder that has never appeared is only the warning above.
    if (!isMemoirError(error) || error.path !== 'dir') throw error;
  });
}

function roundText(url: string, round: BackupRound): string {
  const copied = round.isReplaced ? 'all copied again after an erasure' : `${round.copied} new`;
  return `${url}: generation ${round.generation}, ${rangeText(round)}, ${copied}`;
}

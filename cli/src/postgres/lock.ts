import { setTimeout } from 'node:timers/promises';

import { EXIT, Failure } from '../failure.js';
import type { Terminal } from '../output/terminal.js';
import { writerText, type PostgresLog } from './postgres-log.js';

/** With the default `takeoverMs`, a writer sends three heartbeats in this time. */
const SILENCE_MS = 3000;
const LOOK_MS = 250;

/** Tells who writes to a log. It can free the log from a writer that has fallen silent. */
export async function lockPostgres(
  terminal: Terminal,
  log: PostgresLog,
  { takeOver, json }: { readonly takeOver: boolean; readonly json: boolean },
): Promise<void> {
  const writer = await log.existing.writer();
  const isRunning = writer?.writers === 'one' ? await hasHeartbeat(log, writer.beat) : undefined;
  const who = writerText(writer);
  if (takeOver && writer !== undefined) {
    if (writer.writers === 'many') throw new Failure(EXIT.usage, `there is no lock to take over: the writer is ${who}`);
    if (isRunning === true) throw new Failure(EXIT.locked, `${who} is running, and would take the log back: stop it`);
    await free(log, writer.process);
  }
  if (json)
    return await terminal.write(`${JSON.stringify({ writer: writer && { ...writer, isRunning }, takeOver })}\n`);
  if (writer === undefined || takeOver) return await terminal.write(`${log.label} is free\n`);
  const silence = `; it has sent no heartbeat for ${SILENCE_MS / 1000} s, and the next program takes over by itself`;
  await terminal.write(`the writer is ${who}${isRunning === false ? silence : ''}\n`);
}

async function hasHeartbeat(log: PostgresLog, lastBeat: string): Promise<boolean> {
  for (let waited = 0; waited < SILENCE_MS; waited += LOOK_MS) {
    await setTimeout(LOOK_MS);
    const writer = await log.existing.writer();
    if (writer?.writers !== 'one' || writer.beat !== lastBeat) return true;
  }
  return false;
}

async function free(log: PostgresLog, silentProcess: string): Promise<void> {
  const joined = await log.join();
  try {
    if (joined.writer !== silentProcess) throw new Failure(EXIT.locked, 'another process has taken over meanwhile');
    await joined.claim('');
  } finally {
    await joined.close();
  }
}

import { hash, randomBytes } from 'node:crypto';
import { readFileSync, readlinkSync, realpathSync, watch } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { performance } from 'node:perf_hooks';
import { setImmediate, setTimeout as delay } from 'node:timers/promises';
import { threadId } from 'node:worker_threads';

import { DIGEST_BYTES } from '../../format/frame.js';
import { hasCode, type Disk } from './disk.js';
import type { Host, Owner } from './host.js';
import { nodeDisk } from './node-disk.js';
import { windowsDisk, type Sleep } from './windows-disk.js';

/** The machine that Node runs on. */
export function nodeHost(): Host {
  const start = statOf(textOf(`/proc/${process.pid}/stat`))?.start;
  const boot = textOf('/proc/sys/kernel/random/boot_id')?.trim();
  const pidNamespace = quietly(() => readlinkSync('/proc/self/ns/pid'));
  const me: Owner = {
    pid: process.pid,
    host: hostname(),
    thread: threadId,
    ...(boot !== undefined && { boot }),
    ...(start !== undefined && { start }),
    ...(pidNamespace !== undefined && { pidNamespace }),
  };
  return {
    disk: systemDisk(),
    me,
    isAlive: (owner) => isAlive(owner, me),
    token: () => randomBytes(16).toString('hex'),
    digest,
    after(ms, then) {
      const timer = setTimeout(then, ms);
      return () => clearTimeout(timer);
    },
    every,
    pause: () => setImmediate(),
    watch: watchDir,
  };
}

/** The files of this machine. */
export function systemDisk(): Disk {
  return process.platform === 'win32' ? windowsDisk(nodeDisk, sleep) : nodeDisk;
}

const sleep: Sleep = {
  later: (ms) => delay(ms),
  now: (ms) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
};

/** Repeated work runs up to this much earlier, in ms, so that the process wakes up once for many logs. */
const TICK_MS = 25;

function every(ms: number, then: () => void): () => void {
  // Fake timers that a test installs later would end the heartbeats.
  const { setTimeout, clearTimeout } = globalThis;
  const schedule = (): NodeJS.Timeout => setTimeout(run, ms - Math.floor(performance.now() % TICK_MS)).unref();
  const run = (): void => {
    timer = schedule();
    then();
  };
  let timer = schedule();
  return () => clearTimeout(timer);
}

/** The first 16 bytes of the SHA-256. Reading the hash as a binary string takes half the time of a Buffer. */
function digest(bytes: Uint8Array): Uint8Array {
  const text = hash('sha256', bytes, 'binary');
  const out = new Uint8Array(DIGEST_BYTES);
  for (let i = 0; i < DIGEST_BYTES; i++) out[i] = text.charCodeAt(i);
  return out;
}

async function isAlive(owner: Owner, me: Owner): Promise<boolean | undefined> {
  const isOther = (mine?: string, theirs?: string): boolean =>
    mine !== undefined && theirs !== undefined && mine !== theirs;
  if (isOther(me.boot, owner.boot) || isOther(me.pidNamespace, owner.pidNamespace)) return undefined;
  const stat = statOf(await readFile(`/proc/${owner.pid}/stat`, 'utf8').catch(() => undefined));
  if (stat !== undefined) {
    // A zombie has ended; its parent has not asked for its exit code yet.
    if ('ZX'.includes(stat.state) || (owner.start !== undefined && owner.start !== stat.start)) return false;
    if (owner.start !== undefined) return true;
  }
  try {
    process.kill(owner.pid, 0);
  } catch (error) {
    if (hasCode(error, 'ESRCH')) return false;
  }
  // Without the time when it started, it may be another process that has the same id now.
  return undefined;
}

/**
 * State and start time of a process: the 3rd and 22nd field of /proc/PID/stat, see proc_pid_stat(5). They are counted
 * from behind the name, which may contain anything.
 */
function statOf(line: string | undefined): { readonly state: string; readonly start: string } | undefined {
  if (line === undefined) return undefined;
  const fields = line.slice(line.lastIndexOf(')') + 2).split(' ');
  return { state: fields[0]!, start: fields[19]! };
}

function textOf(path: string): string | undefined {
  return quietly(() => readFileSync(path, 'utf8'));
}

function quietly<A>(read: () => A): A | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

function watchDir(dir: string, changed: () => void): () => void {
  try {
    // On Windows, a path with a short name, such as RUNNER~1, can abort the process: see libuv/libuv#5010.
    const watcher = watch(realpathSync.native(dir), { persistent: false }, changed);
    watcher.on('error', () => watcher.close());
    return () => watcher.close();
  } catch {
    // The folder does not exist yet, or the system has no more watches. Callers also poll.
    return () => undefined;
  }
}

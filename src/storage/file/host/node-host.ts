import { hash, randomBytes } from 'node:crypto';
import { realpathSync, watch } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { setImmediate, setTimeout as delay } from 'node:timers/promises';

import { DIGEST_BYTES } from '../../../log/format/digest.js';
import type { Disk } from './disk.js';
import type { Host } from './host.js';
import { nodeDisk } from './node-disk.js';
import { isAlive, thisOwner } from './processes.js';
import { windowsDisk, type Sleep } from './windows-disk.js';

/** The machine that Node runs on. */
export function nodeHost(): Host {
  const me = thisOwner();
  return {
    disk: systemDisk(),
    me,
    isAlive: (owner, isQuick) => isAlive(owner, me, isQuick),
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
  // Capture the timer functions now, so that fake timers installed later by a test do not stop the heartbeats.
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

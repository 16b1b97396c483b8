import { execFile, execFileSync, type ExecFileSyncOptionsWithStringEncoding } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { promisify } from 'node:util';
import { threadId } from 'node:worker_threads';

import { hasCode } from './disk.js';
import type { Owner } from './host.js';

const PS_TIMEOUT_MS = 5000;

/** The flag of a thread that has left its last system call and is ending: see include/linux/sched.h in Linux. */
const PF_EXITING = 0x4;

let thisProcess: Omit<Owner, 'host'> | undefined;

/** This thread, as a lock file describes it. Only the host name can change while it runs. */
export function thisOwner(): Owner {
  thisProcess ??= describeProcess();
  return { ...thisProcess, host: hostname() };
}

function describeProcess(): Omit<Owner, 'host'> {
  const start = statOf(textOf(`/proc/${process.pid}/stat`))?.start;
  const needsPs = start === undefined && process.platform !== 'win32';
  const psStart = needsPs ? quietly(() => startIn(execFileSync(...ps(process.pid)))) : undefined;
  const boot = textOf('/proc/sys/kernel/random/boot_id')?.trim();
  const pidNamespace = quietly(() => readlinkSync('/proc/self/ns/pid'));
  return {
    pid: process.pid,
    thread: threadId,
    ...(boot !== undefined && { boot }),
    ...(start !== undefined && { start }),
    ...(psStart !== undefined && { psStart }),
    ...(pidNamespace !== undefined && { pidNamespace }),
  };
}

/** As in `Host`. */
export async function isAlive(owner: Owner, me: Owner, isQuick = false): Promise<boolean | undefined> {
  const isOther = (mine?: string, theirs?: string): boolean =>
    mine !== undefined && theirs !== undefined && mine !== theirs;
  if (isOther(me.boot, owner.boot) || isOther(me.pidNamespace, owner.pidNamespace)) return undefined;
  const stat = statOf(textOf(`/proc/${owner.pid}/stat`));
  if (stat !== undefined) {
    if (owner.start !== undefined && owner.start !== stat.start) return false;
    if (stat.isEnding && !hasWorkingThread(owner.pid)) return false;
    if (owner.start !== undefined) return true;
  }
  try {
    process.kill(owner.pid, 0);
  } catch (error) {
    if (hasCode(error, 'ESRCH')) return false;
  }
  if (isQuick || owner.psStart === undefined) return undefined;
  // Compare the start times, since another process may have reused the pid.
  return owner.psStart === (await psStartOf(owner.pid)) ? true : undefined;
}

/** The main thread of a killed process can end while another thread is still in a write. */
function hasWorkingThread(pid: number): boolean {
  const threads = quietly(() => readdirSync(`/proc/${pid}/task`)) ?? [];
  return threads.some((id) => statOf(textOf(`/proc/${pid}/task/${id}/stat`))?.isEnding === false);
}

async function psStartOf(pid: number): Promise<string | undefined> {
  try {
    return startIn((await promisify(execFile)(...ps(pid))).stdout);
  } catch {
    return undefined;
  }
}

/** The call that prints state and start time. In ps(1) of macOS, `lstart` is `%c` of strftime(3): a local time. */
function ps(pid: number): [string, string[], ExecFileSyncOptionsWithStringEncoding] {
  const args = ['-o', 'state=', '-o', 'lstart=', '-p', String(pid)];
  const env = { PATH: `${process.env['PATH'] ?? '/usr/bin'}:/bin`, LC_ALL: 'C', TZ: 'UTC' };
  return ['ps', args, { env, encoding: 'utf8', stdio: 'pipe', timeout: PS_TIMEOUT_MS }];
}

/** Extracts the start time from the output of `ps`. Undefined for a zombie process. */
function startIn(output: string): string | undefined {
  return /^[^Z]\S*\s+(.+)$/.exec(output.trim())?.[1];
}

/**
 * Reads the state, the flags and the start time of a thread: the 3rd, 9th and 22nd field of /proc/PID/stat, see
 * proc_pid_stat(5). They are counted from behind the name, which may contain anything.
 */
function statOf(line: string | undefined): { readonly isEnding: boolean; readonly start: string } | undefined {
  if (line === undefined) return undefined;
  const fields = line.slice(line.lastIndexOf(')') + 2).split(' ');
  // A thread becomes a zombie only after it has freed the memory, which takes long in a large process.
  const isEnding = 'ZX'.includes(fields[0]!) || (Number(fields[6]) & PF_EXITING) !== 0;
  return { isEnding, start: fields[19]! };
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

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';

import { askProgram, type ClusterAction, type ClusterStatus } from 'memoir/control';
import { recoverRaft, recoveryEntry } from 'memoir/internal';

import { inspectFolder } from '../data/folder.js';
import { parseTime } from '../data/source.js';
import { EXIT, Failure } from '../failure.js';
import { printStatus } from '../output/cluster-status.js';
import { changeLines, recoveredLines, recoveryPreview } from '../output/cluster-text.js';
import { warnOfDivergence } from '../output/log-facts.js';
import { printable, type Terminal } from '../output/terminal.js';
import { isS3Url } from '../s3/bucket.js';
import { withBackupFolder } from '../s3/download.js';

interface Options {
  readonly yes?: boolean;
  readonly force?: boolean;
  readonly keepHistory?: boolean;
  readonly from?: string;
  readonly timeout?: number;
  readonly advertise?: string;
  readonly binary?: string;
  readonly json?: boolean;
}

type Action = ClusterAction['action'] | 'recover';
type Arguments = [dir: string, action: Action, target: string | undefined, options: Options];

const TARGETS = {
  remove: 'the id of a member',
  restore: 'a backup',
  resume: 'the name of an effect',
  'delete-history': 'the offset of the last batch to delete',
};

const LONG_ACTIONS: readonly Action[] = ['restore', 'delete-history'];

/** Extra time for the node to report its own timeout, which names the cause. */
const GRACE_MS = 1000;

export async function runCluster(terminal: Terminal, ...[dir, action, target, options]: Arguments): Promise<void> {
  const { yes = false, json = false, advertise, binary, timeout } = options;
  checkArguments(action, target, options);
  if (action === 'restore' && target !== undefined && isS3Url(target))
    return withBackupFolder(terminal, target, (folder) => runCluster(terminal, dir, action, folder, options));
  const dryRun = !yes && ['remove', 'restore', 'delete-history', 'recover'].includes(action);
  const print = (facts: object, lines: readonly string[]): Promise<void> =>
    terminal.write(`${json ? JSON.stringify({ action, ...facts, dryRun }) : lines.map(printable).join('\n')}\n`);
  if (action !== 'recover') {
    const request = requestOf(action, target, dryRun, options);
    if (action === 'restore' && !isSnapshot(target!)) warnOfDivergence(terminal, await inspectFolder(target!));
    const status = await askNode(dir, request, timeout);
    if (request.action === 'status') return printStatus(terminal, status, json);
    await print({ ...request, leader: status.leader, release: status.release }, changeLines(request, status));
  } else if (dryRun) await print({ dir: resolve(dir), advertise }, recoveryPreview(dir, advertise));
  else {
    const recovery = await recoverRaft({ dir: resolve(dir), advertise, binary, entry: recoveryEntry() });
    await print(recovery, recoveredLines(recovery));
  }
  if (dryRun) throw new Failure(EXIT.usage, `nothing was changed: add --yes to ${action.replace('-', ' ')}`);
}

function checkArguments(action: Action, target: string | undefined, options: Options): void {
  const { advertise, binary, timeout, force, keepHistory, from } = options;
  if (action !== 'resume' && from !== undefined) throw new Failure(EXIT.usage, '--from is only for resume');
  if (action !== 'restore' && keepHistory !== undefined)
    throw new Failure(EXIT.usage, '--keep-history is only for restore');
  if (!['remove', 'delete-history'].includes(action) && force === true)
    throw new Failure(EXIT.usage, '--force is only for remove and delete-history');
  if (target !== undefined && ['status', 'recover'].includes(action))
    throw new Failure(EXIT.usage, `${action} takes no argument`);
  if (action !== 'recover' && (advertise ?? binary) !== undefined)
    throw new Failure(EXIT.usage, '--advertise and --binary are only for recover');
  if (action === 'recover' && timeout !== undefined) throw new Failure(EXIT.usage, 'recover takes no --timeout');
}

function isSnapshot(backup: string): boolean {
  return existsSync(backup) && statSync(backup).isFile();
}

function requestOf(
  action: ClusterAction['action'],
  target: string | undefined,
  dryRun: boolean,
  { force = false, keepHistory, from }: Options,
): ClusterAction {
  if (action === 'status') return { action };
  if (action === 'transfer') return { action, id: target };
  if (target === undefined) throw new Failure(EXIT.usage, `${action} needs ${TARGETS[action]}`);
  if (action === 'resume') return { action, effect: target, from: startOf(from) };
  if (action === 'delete-history') {
    if (!/^[1-9]\d*$/.test(target)) throw new Failure(EXIT.usage, `${action} needs ${TARGETS[action]}, got ${target}`);
    return { action, offset: Number(target), dryRun, ...(force && { force }) };
  }
  if (action === 'remove') return { action, id: target, dryRun, ...(force && { force }) };
  // The node has its own working directory.
  return { action, backup: resolve(target), dryRun, keepHistory: keepHistory ?? !isSnapshot(target) };
}

function startOf(from: string | undefined): 'earliest' | 'restore' | 'latest' | Date {
  if (from === 'earliest' || from === 'restore' || from === 'latest') return from;
  if (from !== undefined && /^\d{4}-/.test(from)) return new Date(parseTime(from));
  throw new Failure(EXIT.usage, 'resume needs --from earliest, restore, latest, or a time such as 2026-03-01T10:30');
}

async function askNode(dir: string, request: ClusterAction, seconds: number | undefined): Promise<ClusterStatus> {
  const timeoutMs = seconds === undefined ? undefined : Math.ceil(seconds * 1000);
  const waitMs = timeoutMs ?? (LONG_ACTIONS.includes(request.action) ? 60_000 : 10_000);
  const signal = AbortSignal.timeout(waitMs + GRACE_MS);
  const answer = await askProgram(dir, { kind: 'cluster', ...request, timeoutMs }, { signal }).catch(
    (error: unknown) => {
      if (!signal.aborted) throw error;
      const outcome = request.action === 'status' ? '' : ': it may still perform the request, so check the status';
      throw new Failure(EXIT.failed, `the node has not answered within ${waitMs / 1000} s${outcome}`);
    },
  );
  if (answer !== undefined) return answer.cluster!;
  const advice = 'start the node, and let it call openControlSocket(node, { dir }) from memoir/control';
  throw new Failure(EXIT.failed, `no node is listening in ${dir}: ${advice}`);
}

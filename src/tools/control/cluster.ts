import { readFile, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

import { MemoirError, settlesWithin, show, type LogPlan } from '../../core/facade.js';
import type { Consensus } from '../../fsm/node/consensus.js';
import { NODE } from '../../fsm/node/node-internals.js';
import type { DeleteHistoryOptions, NodeRestoreOptions, RequestOptions } from '../../fsm/node/node-types.js';
import type { NodeStatus } from '../../fsm/node/status-types.js';
import type { StoreEffects } from '../../store/facade.js';
import { hasCurrentMembers } from '../metrics/node-definitions.js';
import type { ClusterStatus, ControlRequest } from './messages.js';

/** A node of a cluster, from `openNode`. */
export interface ControlledNode {
  readonly store: { readonly lineage: string; readonly head: number };
  readonly consensus: Consensus;
  status(): NodeStatus;
  restore(backup: Uint8Array | LogPlan, options?: NodeRestoreOptions): Promise<void>;
}

/** The other methods that requests use. Every node has them. */
export interface WholeNode extends ControlledNode {
  readonly effects: StoreEffects;
  read<A>(query: () => A, options?: RequestOptions): Promise<A>;
  indexOf(offset: number): number;
  deleteHistory(before: number, options?: DeleteHistoryOptions): Promise<void>;
  undo(offset: number, options?: never): Promise<unknown>;
}

/** The methods that `RaftConsensus` adds. */
interface Raft extends Consensus {
  remove(id: string, options: { readonly force?: boolean }): Promise<void>;
  leave(): Promise<void>;
  transferLeadership(to?: string): Promise<void>;
  status(): Promise<NonNullable<ClusterStatus['raft']>>;
}

const TIMEOUT_MS = 10_000;
const POLL_MS = 20;

export function isNode(given: unknown): given is ControlledNode {
  return typeof given === 'object' && given !== null && NODE in given;
}

/** Returns the status after the action. */
export async function actOnCluster(
  node: WholeNode,
  request: Extract<ControlRequest, { kind: 'cluster' }>,
): Promise<ClusterStatus> {
  const { timeoutMs = TIMEOUT_MS } = request;
  const options = request.timeoutMs === undefined ? {} : { timeoutMs };
  switch (request.action) {
    case 'status':
      break;
    case 'transfer':
      await transfer(node, request.id, timeoutMs);
      break;
    case 'remove':
      await checkRemoval(node, request.id, request.force);
      if (request.dryRun !== true) await (node.consensus as Raft).remove(request.id, { force: request.force === true });
      break;
    case 'restore':
      checkLeader(node, 'restore');
      if (request.dryRun !== true)
        await node.restore(await backupAt(request.backup), {
          ...options,
          ...(request.keepHistory !== undefined && { keepHistory: request.keepHistory }),
        });
      break;
    case 'resume':
      await node.effects.resume(request.effect, { from: request.from });
      break;
    case 'delete-history': {
      const index = await node.read(() => node.indexOf(request.offset), options);
      if (request.dryRun !== true)
        await node.deleteHistory(index, { ...options, waitForSubscribers: request.force !== true });
      break;
    }
    default:
      throw invalid('the program does not know this action: it has another version of memoir');
  }
  return statusOf(node, timeoutMs / 2);
}

async function statusOf(node: ControlledNode, waitMs: number): Promise<ClusterStatus> {
  // Ignore a failure to reach raftd: if it has exited, the node's own status says why.
  const asked = isRaft(node.consensus) ? node.consensus.status().catch(() => undefined) : undefined;
  const raft = asked !== undefined && (await settlesWithin(waitMs, asked)) ? await asked : undefined;
  const status = node.status();
  return { ...status, hasCurrentMembers: hasCurrentMembers(status), ...(raft && { raft }) };
}

function isRaft(consensus: Consensus): consensus is Raft {
  return 'remove' in consensus && 'leave' in consensus && 'status' in consensus;
}

async function transfer(node: ControlledNode, to: string | undefined, timeoutMs: number): Promise<void> {
  const { consensus } = node;
  const timeout = AbortSignal.timeout(timeoutMs);
  if (to === undefined) {
    checkLeader(node, 'a transfer without an id');
    if (!(await consensus.members()).some(({ id, isVoter }) => isVoter && id !== consensus.id))
      throw invalid(`${consensus.id} is the only voter`);
    await consensus.transferLeadership();
  } else if (isRaft(consensus)) await consensus.transferLeadership(to);
  else throw invalid("this node's consensus library cannot choose the next leader: omit the id");
  for (;;) {
    const { leader } = node.status();
    if (to === undefined ? leader !== undefined && leader !== consensus.id : leader === to) return;
    if (timeout.aborted)
      throw new MemoirError('OutcomeUnknown', `the transfer has timed out, and the leader is ${leader ?? 'unknown'}`);
    await sleep(POLL_MS);
  }
}

/** Checks that a member can be removed safely: for dry runs, and for libraries that do not check the quorum. */
async function checkRemoval(node: ControlledNode, removed: string, isForced = false): Promise<void> {
  if (!('remove' in node.consensus))
    throw invalid("this node's consensus library has no `remove`: remove the member with that library's tools");
  const members = await node.consensus.members();
  const status = node.status();
  if (status.leader === undefined) throw noLeader('removing a member needs a leader, and this node knows of none');
  if (!members.some(({ id }) => id === removed))
    throw invalid(`${show(removed)} is not a member: the members are ${members.map(({ id }) => id).join(', ')}`);
  const voters = members.filter(({ id, isVoter }) => isVoter && id !== removed).map(({ id }) => id);
  if (voters.length === 0) throw invalid(`${removed} is the only voter`);
  // Raft uses a new configuration before it is committed (Ongaro's thesis, section 4.1), so the cluster would stop.
  const silent = voters.filter((voter) => !status.members.some(({ id, isReachable }) => id === voter && isReachable));
  if (!isForced && 2 * silent.length >= voters.length)
    throw invalid(`removing ${removed} would leave no majority: the leader has not heard from ${silent.join(', ')}`);
}

function checkLeader(node: ControlledNode, what: string): void {
  const { id, leader } = node.status();
  if (leader === undefined) throw noLeader(`${what} needs a leader, and this node knows of none`);
  if (leader !== id) throw noLeader(`${what} works only on the leader: run it on ${leader}`);
}

async function backupAt(path: string): Promise<Uint8Array | LogPlan> {
  if (!(await stat(path)).isDirectory()) return readFile(path);
  // Import lazily, so that programs with another kind of log do not load Avro.
  const { fileLog } = await import('../../storage/file/file-log.js');
  return fileLog({ dir: path });
}

function invalid(message: string): MemoirError {
  return new MemoirError('OptionInvalid', message);
}

function noLeader(message: string): MemoirError {
  return new MemoirError('LogRefused', message, { reason: 'NoLeader' });
}

// Implements `node.erase`: the leader erases in a copy of its folder, every member stores the result, and a restore
// switches to it. ADR 101 has the reasons, and background/member-erasure.ts the part of the members.

import {
  checkOptions,
  copyGraph,
  lineageAfterCrash,
  MemoirError,
  messageOf,
  unlessAborted,
  type Abort,
} from '../../../core/facade.js';
import {
  ERASE_OPTIONS,
  erasedBeforeSequences,
  erasedLineageSequences,
  openErasableCopy,
  type ErasableCopy,
  type ErasureReceipt,
} from '../../../store/facade.js';
import { planMachine } from '../../plan-machine.js';
import { confirmRestore } from '../history/confirm-restore.js';
import type { Host } from '../host.js';
import type { Leader } from '../leader/leader.js';
import { REPORT_MS } from '../leader/members.js';
import type { MemberStatus, RequestOptions } from '../node-types.js';
import { isRefusal } from '../requests/proposals.js';
import { ERASURE_RULES } from '../rules.js';
import { Deadline, LONG_TIMEOUT_MS } from '../runtime.js';
import { rowsInLineage } from '../subscriptions/position-rows.js';

/** The arguments for one `store.erase`. */
interface Target {
  readonly row: unknown;
  readonly options: { readonly meta?: object };
}

interface Erasure {
  readonly host: Host;
  readonly leader: Leader;
  readonly targets: readonly Target[];
  readonly deadline: Abort;
  /** The lineage of the erased history. */
  readonly lineage: string;
  /** The warnings of the copy's store. They apply to the cluster only after the switch. */
  readonly warnings: MemoirError[];
}

const NOT_REACHED = [
  'backups until their next update, and other snapshots and copies of a folder that were made earlier',
  'the folders of nodes that are no longer members',
  'open views, forks and background projections of any node, until they are closed or rebuilt',
  'what subscribers have stored. The lineage is new, so streams of rows without `initial` or `markers` fail with ' +
    'LineageChanged, as do other streams if a member runs memoir 0.8. Named ones continue when they subscribe again',
  'free space of the disks, which keeps removed data until it is written again',
];

/** The options that a row in a list can have of its own. */
const ROW_OPTIONS = ['fields', 'texts', 'keep'];

/** Returns a receipt for a row, and a list of receipts for a list of rows. */
export async function eraseInCluster(host: Host, rows: unknown, given: RequestOptions): Promise<unknown> {
  checkOptions('erase', given, [...ERASE_OPTIONS, 'timeoutMs', 'signal']);
  const { machines, runtime } = host;
  const { timeoutMs = LONG_TIMEOUT_MS, signal, ...rest } = given;
  const targets = targetsOf(copyGraph(rows), copyGraph(rest));
  using deadline = new Deadline(runtime, { timeoutMs, ...(signal && { signal }) });
  await host.reads.catchUp(deadline, 'nothing was erased');
  const leader = host.leading('erase');
  const { folder, fsm } = machines.current;
  if (folder === undefined)
    throw new MemoirError('OptionInvalid', 'erase needs a leader with a `log`: use deleteHistory', { path: 'log' });
  const [first] = targets.map(({ row, options }) => folder.checkErasure(row, options));
  if (first === undefined) return [];
  const lineage = lineageAfterCrash(fsm.store.lineage, runtime.randomId());
  const erasure: Erasure = { host, leader, targets, deadline, lineage, warnings: [] };
  const receipts = await (first.isDryRun ? withCopy(erasure, (copy) => dryRun(erasure, copy)) : erase(erasure));
  return Array.isArray(rows) ? receipts.map(clusterReceipt) : clusterReceipt(receipts[0]!);
}

function targetsOf(rows: unknown, options: object): readonly Target[] {
  if (!Array.isArray(rows)) return [{ row: rows, options }];
  return Array.from(rows, (one: Readonly<Record<string, unknown>>) => {
    checkOptions('a row to erase', one, ['table', 'key', ...ROW_OPTIONS]);
    // Skip undefined values: they would override shared `fields`, and so erase the whole row.
    const own = ROW_OPTIONS.filter((name) => one[name] !== undefined).map((name) => [name, one[name]] as const);
    return { row: { table: one['table'], key: one['key'] }, options: { ...options, ...Object.fromEntries(own) } };
  });
}

function clusterReceipt(receipt: ErasureReceipt): ErasureReceipt {
  const tables = receipt.undefinedTables.map((table) => `the table ${table}, which is not defined here`);
  // List no files: every member has replaced all of its own, and the copy's file names would be meaningless.
  return { ...receipt, files: { rewritten: [], removed: [] }, notReached: [...NOT_REACHED, ...tables] };
}

async function dryRun(erasure: Erasure, copy: ErasableCopy): Promise<readonly ErasureReceipt[]> {
  const { targets } = erasure;
  const receipts: ErasureReceipt[] = [];
  for (const { row, options } of targets) {
    checkCanContinue(erasure);
    receipts.push(await copy.erase(row, options));
    // Erase the row in the copy, since that can change what the next erasure finds.
    if (receipts.length < targets.length) await copy.erase(row, { ...options, dryRun: false });
  }
  return receipts;
}

async function erase(erasure: Erasure): Promise<readonly ErasureReceipt[]> {
  const { host, leader, deadline, warnings } = erasure;
  const { state, machines } = host;
  await checkMembers(erasure);
  checkVersions(erasure);
  const { receipts, index } = await leader.runExclusive(async () => {
    // Stop effects too: they could not record their outcomes during the pause, and would be delivered again.
    await leader.stopCommands();
    // The members compare their states while the copy is made, since the periodic check can be late.
    await unlessAborted(leader.checkAll().catch(explainFailedCheck), deadline, timeIsUp);
    const { lineage, head: offset } = machines.current.fsm.store;
    try {
      const prepared = await withCopy(erasure, (copy) => prepare(erasure, copy));
      await leader
        .restore(prepared.snapshot, prepared.index, { lineage, offset })
        .catch((error: unknown) => confirmRestore(host, erasure.lineage, error, deadline))
        .catch(explainFailedSwitch);
      return prepared;
    } finally {
      state.erasedCopy = undefined;
      state.askAgain.notify();
    }
  }, deadline);
  for (const warning of warnings) state.report(warning);
  await whenPurged(host, index, deadline);
  return receipts;
}

/** Throws if a member is down, before writes are paused. Waits briefly, since a new leader has no reports yet. */
async function checkMembers({ host: { state, runtime } }: Erasure): Promise<void> {
  using patience = new Deadline(runtime, { timeoutMs: 4 * REPORT_MS });
  if (await state.until(() => absentIn(state.members).length === 0, patience)) return;
  throw membersAbsent(absentIn(state.members));
}

/** Refuses several rows if a member runs 0.8, which expects the snapshot of an erasure to add exactly two batches. */
function checkVersions({ leader, targets }: Erasure): void {
  const reasons = leader.outdatedMembers(ERASURE_RULES).map((id) => `${id} runs an older version of memoir`);
  if (targets.length === 1 || reasons.length === 0) return;
  const message = `nothing was erased, because several rows need memoir 0.9 on all members: ${reasons.join(', and ')}`;
  throw new MemoirError('LogRefused', message, { reason: 'MemberOutdated', reasons });
}

function absentIn(members: readonly MemberStatus[]): readonly string[] {
  return members.filter(({ isReachable, halted }) => !isReachable || halted !== undefined).map(({ id }) => id);
}

/**
 * Runs work on a copy of the folder. A timeout rejects at once, which ends the pause in writes. The copy is removed
 * when its current step has ended.
 */
function withCopy<A>(erasure: Erasure, work: (copy: ErasableCopy) => Promise<A>): Promise<A> {
  const { state, machines } = erasure.host;
  const done = state.erasures.run(async () => {
    checkCanContinue(erasure);
    try {
      await using copy = await openCopy(erasure);
      checkCanContinue(erasure);
      return await work(copy);
    } finally {
      await machines.current.folder!.erasure.removeCopy();
    }
  });
  return unlessAborted(done, erasure.deadline, timeIsUp);
}

async function openCopy(erasure: Erasure): Promise<ErasableCopy> {
  const { host, lineage, warnings } = erasure;
  const { fsm, folder, release } = host.machines.current;
  // The time of a cluster never goes back.
  const at = Math.max(host.runtime.clock(), fsm.store.lastBatch()?.at ?? 0);
  const onError = (error: unknown): void => {
    if (error instanceof MemoirError && error.reason === 'ErasureIncomplete') warnings.push(error);
  };
  const options = { ...planMachine(release.options, host.hosting(true)).storeOptions, clock: () => at, onError };
  // Save a snapshot first: after an in-place activation, the existing ones lack the active release.
  await folder!.saveSnapshot();
  const files = await folder!.erasure.openCopy(lineage, () => checkCanContinue(erasure));
  return await openErasableCopy(options, host.settings.folder!.log, files);
}

/** Erases in the copy, and gives its history to all members. */
async function prepare(erasure: Erasure, copy: ErasableCopy) {
  const { host, leader, targets, lineage } = erasure;
  const { fsm, release } = host.machines.current;
  const metaAt = (index: number) => ({ command: 'memoir.erase', index, outcome: 'accepted', term: 0 });
  const last = { lineage: fsm.store.lineage, offset: fsm.store.head };
  const first = fsm.appliedIndex + 1;
  const index = first + targets.length;
  // Readers continue only if they can do so on every member.
  const continues = leader.outdatedMembers(ERASURE_RULES).length === 0;
  const writes = {
    ...rowsInLineage(fsm, release.subscriptions, lineage, continues),
    sequences: { ...erasedBeforeSequences(index), ...(continues && erasedLineageSequences(last, lineage)) },
  };
  const receipts: ErasureReceipt[] = [];
  for (const [i, { row, options }] of targets.entries()) {
    receipts.push(await copy.erase(row, { ...options, meta: { ...options.meta, ...metaAt(first + i) } }));
    checkCanContinue(erasure);
  }
  const snapshot = await copy.finish(writes, metaAt(index), String(index));
  checkCanContinue(erasure);
  host.state.erasedCopy = { end: { lineage, offset: receipts.at(-1)!.offset + 1 }, history: copy.history };
  host.state.askAgain.notify();
  await host.state.until(() => areAllPrepared(erasure), erasure.deadline);
  return { receipts, snapshot, index };
}

/** Whether all members have stored the erased history, and were compared. @throws if they never will */
function areAllPrepared(erasure: Erasure): boolean {
  const { members } = erasure.host.state;
  checkCanContinue(erasure);
  // Ignore a member list that does not show this erasure's offer yet: it may predate the call.
  if (!members.some((member) => member.erasure?.offered?.lineage === erasure.lineage)) return false;
  const absent = absentIn(members);
  if (absent.length > 0) throw membersAbsent(absent);
  checkVersions(erasure);
  for (const { id, erasure: answer } of members)
    if (answer?.answered === erasure.lineage && answer.problem !== undefined)
      throw notErased(`${id} cannot take the erased history: ${answer.problem}`);
  const areStored = members.every((member) => member.erasure?.answered === erasure.lineage);
  return areStored && erasure.leader.referee.hasComparedAll('nothing was erased');
}

async function whenPurged({ state, consensus }: Host, index: number, deadline: Abort): Promise<void> {
  const unfinished = (where: string): string =>
    `the row is erased, but ${where} may still have files with its values. A member has deleted those when its ` +
    `\`erasedBefore\` in node.status().members reaches ${index}`;
  let left: readonly string[];
  try {
    // Ask the consensus library, since the leader's list may lack a member that has just joined.
    left = (await consensus.members()).map(({ id }) => id);
    const hasPurged = (id: string) => (state.members.find((one) => one.id === id)?.erasedBefore ?? 0) >= index;
    if (await state.until(() => left.every(hasPurged), deadline)) return;
    left = left.filter((id) => !hasPurged(id));
  } catch (cause) {
    throw new MemoirError('OutcomeUnknown', `${messageOf(cause)}: ${unfinished('any member')}`, { cause });
  }
  throw new MemoirError('OutcomeUnknown', unfinished(left.join(', ')));
}

function checkCanContinue({ host, leader, deadline }: Erasure): void {
  host.state.checkRunning();
  host.state.agreement.refuseIfDiverged('nothing was erased');
  if (deadline.aborted) throw timeIsUp();
  if (host.leader !== leader) throw notErased('the leader has changed');
}

function explainFailedCheck(error: unknown): never {
  throw notErased(`the members could not be compared: ${messageOf(error)}`);
}

function explainFailedSwitch(error: unknown): never {
  if (isRefusal(error)) throw notErased(messageOf(error));
  const { cause = error } = error as Error;
  const message = `the row may have been erased: ${messageOf(cause)}. Repeat the call on the next leader`;
  throw new MemoirError('OutcomeUnknown', message, { cause });
}

function membersAbsent(ids: readonly string[]): MemoirError {
  return notErased(`every member must be running: start or remove ${ids.join(', ')}`);
}

function timeIsUp(): MemoirError {
  return new MemoirError('WaitAborted', 'nothing was erased: the call was aborted, or needs a larger timeoutMs');
}

function notErased(why: string): MemoirError {
  return new MemoirError('LogRefused', `nothing was erased, because ${why}`);
}

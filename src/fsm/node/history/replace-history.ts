// What an erasure, a restore and a recovery have in common. The leader pauses writes and edits a copy of a history, the
// members store the result, and one entry switches them to it. Until that entry, a failure changes nothing.

import { lineageAfterCrash, MemoirError, type Abort } from '../../../core/facade.js';
import {
  checkedPosition,
  openEditableCopy,
  recoverySequences,
  type ConsumerPosition,
  type EditableCopy,
  type LastBatch,
  type ReadableLog,
} from '../../../store/facade.js';
import { readAll } from '../../replicated-fsm.js';
import { REPORT_MS, type ReportedMember, type MemberReports } from '../leader/member-reports.js';
import type { ClusterPositions } from '../member/cluster-positions.js';
import type { NodeState } from '../node-state.js';
import { failureAfter, refused } from '../refusals.js';
import type { Appender } from '../replication/appender.js';
import type { FolderFollower } from '../replication/folder-follower.js';
import type { Replace } from '../replication/messages.js';
import { newestPart } from '../replication/cluster-snapshot.js';
import type { Offer } from './history-exchange.js';

export type ReplacementHost = Pick<
  NodeState,
  | 'announce'
  | 'appliedIndex'
  | 'changed'
  | 'checkRunning'
  | 'consensus'
  | 'copies'
  | 'log'
  | 'runtime'
  | 'settings'
  | 'until'
> & {
  readonly appender: Pick<Appender, 'append'>;
  readonly folder: Pick<FolderFollower, 'isCurrent'>;
  readonly positions: Pick<ClusterPositions, 'records' | 'textAfter'>;
};

/** What a replacement needs of the leader's term. */
interface Leading {
  readonly members: Pick<MemberReports, 'all'>;
  readonly ended: Abort;
  offer: Offer | undefined;
  pause<A>(work: () => Promise<A>, deadline: Abort): Promise<A>;
}

export interface Replacement<A> {
  /** Begins the message of a failure that has changed nothing. */
  readonly notDone: string;
  /** Default: the present one, which makes it an erasure. That needs all members, and the others a majority. */
  readonly lineage?: string;
  /** Default: the leader's folder. */
  readonly source?: ReadableLog;
  readonly edit: (copy: EditableCopy) => Promise<A>;
  readonly last: Omit<LastBatch, 'indexMin'>;
  /** The positions that the cluster's subscriptions have in the source, if they change. */
  readonly positions?: () => readonly ConsumerPosition[];
}

/** Runs work on a copy, and removes the copy afterwards. */
export function withCopy<A>(
  host: ReplacementHost,
  { lineage = host.log.lineage, source }: Pick<Replacement<A>, 'lineage' | 'source'>,
  check: () => void,
  work: (copy: EditableCopy) => Promise<A>,
): Promise<A> {
  const { log, settings } = host;
  return host.copies.run(async () => {
    try {
      check();
      await log.flush();
      const files = await log.files.erasure.openCopy(lineage, check, source);
      // The node has reported the same warnings for its own store.
      await using copy = await openEditableCopy(settings.forStore({ onError: () => undefined }), settings.plan, files);
      check();
      return await work(copy);
    } finally {
      await log.files.erasure.removeCopy();
    }
  });
}

/** Returns a function that throws once the work cannot succeed any more. */
export function checkFor(host: ReplacementHost, leadership: Leading, notDone: string, deadline: Abort): () => void {
  return () => {
    host.checkRunning();
    if (leadership.ended.aborted) throw refused(`${notDone}, because the leader has changed`);
    if (deadline.aborted) throw new MemoirError('WaitAborted', `${notDone}: the call was aborted, or has timed out`);
  };
}

/** Resolves when this node has switched. The caller has paused the writes. */
export async function replaceHistory<A>(
  host: ReplacementHost,
  leadership: Leading,
  replacement: Replacement<A>,
  deadline: Abort,
): Promise<{ readonly edited: A; readonly index: number }> {
  const { notDone, lineage = host.log.lineage, edit, last } = replacement;
  const isErasure = replacement.lineage === undefined;
  const check = checkFor(host, leadership, notDone, deadline);
  const id = host.runtime.randomId();
  try {
    const { head, content, ...result } = await withCopy(host, replacement, check, async (copy) => {
      const edited = await edit(copy);
      const index = await copy.finish({ ...last, indexMin: host.appliedIndex + 1 });
      leadership.offer = { id, lineage, head: copy.head, history: copy.history };
      host.announce();
      const isPrepared = (): boolean => {
        check();
        return haveStored(leadership.members.all(), { id, isErasure, notDone, leader: host.consensus.id });
      };
      // A member can fall silent without any event.
      while (!isPrepared()) await host.changed.next(deadline, REPORT_MS);
      const listing = { ...(await copy.history.list()), lineage, head: copy.head, schema: undefined };
      const folder = { ...listing, erased: isErasure ? { index, offset: copy.head, entry: 0 } : undefined };
      // Without folders, only the log of the consensus library survives a restart of all nodes.
      const parts = host.settings.hasFolder ? [] : [await readAll(newestPart(copy.history, { folder }))];
      return { edited, index, head: copy.head, content: parts };
    });
    const message: Replace = {
      kind: 'replace',
      id,
      lineage,
      head,
      ...(isErasure && { erasedBefore: result.index }),
      ...(replacement.positions && { positions: host.positions.textAfter({ lineage, head }, replacement.positions()) }),
    };
    await whenSwitched(host, leadership, host.appender.append(message, content), deadline);
    return result;
  } finally {
    leadership.offer = undefined;
    host.announce();
  }
}

/** Waits for the entry of a switch, and then for this node's folder. */
async function whenSwitched(host: ReplacementHost, leadership: Leading, appended: Promise<void>, deadline: Abort) {
  const outcome = { isKnown: false };
  void Promise.allSettled([appended]).finally(() => {
    outcome.isKnown = true;
    host.changed.notify();
  });
  // Writes must stay paused while this node leads. After that, only the next leader decides, and there may be none.
  while (!outcome.isKnown && !leadership.ended.aborted) await host.changed.next(leadership.ended);
  while (!outcome.isKnown && !deadline.aborted) await host.changed.next(deadline);
  if (!outcome.isKnown) throw new MemoirError('OutcomeUnknown', 'the leader has changed during the switch of history');
  await appended;
  try {
    await host.until(() => host.folder.isCurrent, undefined);
  } catch (error) {
    throw failureAfter('the cluster has switched to the new history', error);
  }
}

interface Wanted {
  readonly id: string;
  readonly isErasure: boolean;
  readonly notDone: string;
  readonly leader: string;
}

/** Whether enough members have stored an offer. @throws `LogRefused` if they never will */
function haveStored(members: readonly ReportedMember[], { id, isErasure, notDone, leader }: Wanted): boolean {
  const hasAnswered = ({ answered }: ReportedMember): boolean => answered?.id === id;
  for (const member of members.filter(hasAnswered))
    if (member.answered!.problem !== undefined && (isErasure || member.id === leader))
      throw refused(`${notDone}, because ${member.id} cannot take the new history: ${member.answered!.problem}`);
  if (isErasure) checkAllRun(members, notDone);
  const voters = members.filter(({ isVoter }) => isVoter);
  const stored = voters.filter((one) => hasAnswered(one) && one.answered!.problem === undefined);
  const isAwaited = (one: ReportedMember): boolean => one.isReachable && one.canLead === true && !hasAnswered(one);
  return isErasure ? members.every(hasAnswered) : 2 * stored.length > voters.length && !members.some(isAwaited);
}

export function checkAllRun(members: readonly ReportedMember[], notDone: string): void {
  const absent = members
    .filter(({ isReachable, status }) => !isReachable || status?.halted !== undefined)
    .map(({ id }) => id);
  if (absent.length > 0)
    throw refused(`${notDone}, because every member must be running: start or remove ${absent.join(', ')}`);
}

/** More indexes than a survivor or a backup can lack. Skipping them keeps fencing tokens growing. */
export const RECOVERY_GAP = 2 ** 32;

/** Continues the history under a new lineage: readers may have seen later batches, which the survivor lacks. */
export async function renewLineage(host: ReplacementHost, leadership: Leading): Promise<void> {
  const { lineage, head } = host.log;
  const replacement = {
    notDone: 'the cluster has not got its new lineage',
    lineage: lineageAfterCrash(lineage, host.runtime.randomId()),
    edit: () => Promise.resolve(),
    last: { command: 'memoir.recover', sequences: recoverySequences(lineage, head), skipped: RECOVERY_GAP },
    positions: () => Array.from(host.positions.records.values(), (one) => checkedPosition(one, host.log)),
  };
  await replaceHistory(host, leadership, replacement, leadership.ended);
}

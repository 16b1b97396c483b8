// Which member may upgrade a cluster that has replicated commands. Its state becomes that of all members.

import type { Member } from '../node/consensus.js';

/** The environment variable with which an operator ends an open dispute. It names the member whose state is kept. */
export const CHOICE = 'MEMOIR_KEEP_STATE_OF';

export function environmentVariable(name: string): string | undefined {
  const { process } = globalThis as { process?: { env?: Readonly<Record<string, string | undefined>> } };
  return process?.env?.[name] || undefined;
}

/** What a member reports until the upgrade. */
export interface OldMember {
  /** False if its folder is empty, or is behind the snapshot of the consensus library. */
  readonly hasHistory: boolean;
  /** Identifies its state in the findings of all members. */
  readonly stateId?: string | undefined;
  /** The states that it knows to have diverged. */
  readonly diverged: readonly string[];
  readonly hasDispute: boolean;
  readonly chosen?: string | undefined;
}

export interface Candidate extends Member {
  readonly isReachable: boolean;
  readonly canLead?: boolean;
  readonly old?: OldMember | undefined;
}

export interface Obstacle {
  readonly problem: string;
  /** The members that should lead instead. */
  readonly successors: readonly string[];
  /** True if only an operator can remove it, unless one of them succeeds. */
  readonly isFinal?: boolean;
}

/** @param hasWaited true if the members have had the time to report */
export function obstacleFor(leader: string, members: readonly Candidate[], hasWaited: boolean): Obstacle | undefined {
  const voters = members.filter(({ isVoter }) => isVoter);
  const absent = voters.filter(({ old, isReachable }) => old === undefined || !isReachable).map(({ id }) => id);
  if (2 * absent.length >= voters.length || (absent.length > 0 && !hasWaited)) {
    const problem = `the upgrade from memoir 0.13 waits until ${absent.join(', ')} run this version`;
    return { problem, successors: [] };
  }
  const reports = members.flatMap(({ old }) => old ?? []);
  const diverged = new Set(reports.flatMap((one) => one.diverged));
  const present = voters.filter(({ id }) => !absent.includes(id));
  const sound = present.filter(({ old }) => !diverged.has(old!.stateId!));
  const hasDispute = reports.some((one) => one.hasDispute);
  if (hasDispute || sound.length === 0) {
    const chosen = reports.find((one) => one.chosen !== undefined)?.chosen;
    if (chosen === leader) return undefined;
    const cause = hasDispute ? 'the members differ, and no majority decides' : 'all running voters have diverged';
    const problem = `${cause}. Restart one with ${CHOICE}=ID to keep the state of the member ID`;
    return { problem, successors: present.filter(({ id }) => id === chosen).map(({ id }) => id) };
  }
  const able = sound.filter(({ canLead }) => canLead);
  const complete = able.filter(({ old }) => old!.hasHistory);
  const successors = (complete.length > 0 ? complete : able).map(({ id }) => id);
  if (successors.includes(leader)) return undefined;
  return {
    problem: 'the state of the leader has diverged, or lacks history, so another member has to lead',
    successors,
  };
}

// What the members and the leader tell each other about their states. See docs/design/clusters.md#divergence.
//
// - A finding is about one state of a member. It ends only when that state is replaced, or the member is removed.
// - Every node stores all findings, and repeats them in its reports, so they outlast leaders and restarts.
// - Samples and findings are compared only within one lineage.

import { MemoirError } from '../../../core/facade.js';

export interface Hashes {
  /** 32 bits of the state hash. */
  readonly state: number;
  /** A running sum of digests of states and events. Nodes begin it at different entries, so compare its growth. */
  readonly sum: number;
}

/** The hashes of a node after an entry. */
export interface Sample extends Hashes {
  readonly index: number;
  /** The hashes without the error texts of parked timers. Absent if they are the same. */
  readonly withoutTexts?: Hashes;
  /** The first entry whose digest was not the leader's, in the check that ends at this index. */
  readonly mismatchAt?: number;
}

/** The state of a member, from one replacement to the next. */
export interface MemberState {
  readonly id: string;
  readonly stateId: string;
}

/** What is compared: the state at an index, and with `from`, also the states and events since that index. */
export interface Span {
  readonly from?: number;
  readonly to: number;
}

/** A state that differs from that of the majority. */
export interface Diverged extends MemberState {
  /** The first entry that is known to differ. */
  readonly index: number;
}

/** One side of a dispute. */
export interface Party extends MemberState {
  /** Its hash of the disputed span. A restart loses the samples, and a voter that returns later must still decide. */
  readonly hash: string;
}

/** Two states that differ, where no majority decides. */
export interface Dispute {
  readonly parties: readonly Party[];
  readonly span: Span;
  /** True if the hashes of the parties leave out error texts. */
  readonly omitsTexts?: boolean;
  /** The first entry that is known to differ. */
  readonly index: number;
}

export interface Findings {
  readonly diverged: readonly Diverged[];
  readonly disputes: readonly Dispute[];
}

export const NO_FINDINGS: Findings = { diverged: [], disputes: [] };

/** The part of a member's report that is about its state. */
export interface Evidence {
  readonly lineage: string;
  readonly stateId: string;
  /** Present while the state is an unconfirmed copy. `source` is absent if the node cannot tell who has sent it. */
  readonly copy?: { readonly source?: string | undefined } | undefined;
  readonly findings: Findings;
  /** By ascending index. */
  readonly samples: readonly Sample[];
  /** Always true. A leader with memoir 0.13 refuses a report without it. */
  readonly canOmitTexts: boolean;
}

/** The leader's conclusions from the evidence of all members. */
export interface Judgement {
  readonly lineage: string;
  readonly findings: Findings;
  /** The copies that count from now on. */
  readonly confirmed: readonly MemberState[];
  /** The voters that could still decide the disputes. */
  readonly awaited: readonly string[];
  /** The indexes whose samples the members are to report. */
  readonly wanted: readonly number[];
  /** True if the comparison leaves out the error texts of parked timers. See docs/design/clusters.md#error-texts. */
  readonly omitsTexts?: boolean;
}

export function hasFindings({ diverged, disputes }: Findings): boolean {
  return diverged.length + disputes.length > 0;
}

export function isSameState(a: MemberState, b: MemberState): boolean {
  return a.id === b.id && a.stateId === b.stateId;
}

export function isParty({ parties }: Dispute, id: string): boolean {
  return parties.some((party) => party.id === id);
}

/** @param problem completes "…, because" */
export function divergenceRefusal(what: string, problem: string): MemoirError {
  return new MemoirError('LogRefused', `${what}, because ${problem}`, { reason: 'NodeDiverged' });
}

export function isDivergenceRefusal(error: unknown): boolean {
  return error instanceof MemoirError && error.reason === 'NodeDiverged';
}

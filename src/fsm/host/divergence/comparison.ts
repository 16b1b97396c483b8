import type { Member } from '../consensus.js';
import type { MemberAgreement } from './divergence-types.js';
import {
  type Dispute,
  type Diverged,
  type Evidence,
  type Findings,
  isParty,
  isSameState,
  type Judgement,
  type MemberState,
  type Party,
  type Sample,
  type Span,
} from './findings.js';

export interface ComparedMember extends Member {
  readonly isReachable: boolean;
  /** Its last report to this leader. */
  readonly report: { readonly evidence: Evidence; readonly waitingFor?: string } | undefined;
}

/** Compares the latest evidence of all members. It depends only on its arguments, so a wrong leader can run it too. */
export class Comparison {
  readonly #lineage: string;
  readonly #members: readonly ComparedMember[];
  readonly #omitsTexts: boolean;
  readonly #witnesses: readonly Witness[];
  readonly #diverged = new Map<string, Diverged>();
  readonly #confirmed: readonly Witness[] = [];
  #disputes: readonly Dispute[] = [];

  /** @param known the leader's findings so far */
  constructor(lineage: string, members: readonly ComparedMember[], known: Findings) {
    this.#lineage = lineage;
    this.#members = members;
    const reported = members.flatMap(({ report, ...member }) =>
      report?.evidence.lineage === lineage ? { member, evidence: report.evidence } : [],
    );
    this.#merge(known);
    for (const { evidence } of reported) this.#merge(evidence.findings);
    // A dispute is decided by the rule that has found it, since its parties may have no other hashes left.
    const omitsTexts = this.#disputes.every((one) => one.omitsTexts === true);
    this.#omitsTexts = omitsTexts;
    this.#witnesses = reported.map(({ member, evidence }) => new Witness(member, evidence, this.#disputes, omitsTexts));
    this.#confirmed = this.#unjudged.filter((one) => !this.#counts(one) && this.#canConfirm(one));
    const differences = pairsOf(this.#unjudged).flatMap(([a, b]) => a.differencesFrom(b));
    const spans = [...this.#disputes.map(({ span }) => span), ...differences];
    for (const span of spans.sort((a, b) => a.to - b.to)) this.#decide(span);
  }

  get judgement(): Judgement {
    // With its oldest and newest sample from everybody, a member is compared in full, however far it lags.
    const ends = this.#witnesses.flatMap(({ indexes }) => [...indexes.slice(0, 1), ...indexes.slice(-1)]);
    const disputed = this.#disputes.flatMap(({ span }) => [span.from ?? span.to, span.to]);
    return {
      lineage: this.#lineage,
      findings: { diverged: [...this.#diverged.values()], disputes: this.#disputes },
      confirmed: this.#confirmed.map(({ state }) => state),
      awaited: this.#awaited(),
      wanted: [...new Set([...ends, ...disputed])],
      omitsTexts: this.#omitsTexts,
    };
  }

  statusOf(id: string): MemberAgreement {
    const diverged = this.#diverged.get(id);
    if (diverged !== undefined) return { agreement: 'diverged', divergedAt: diverged.index };
    if (this.#isDisputed(id)) return { agreement: 'disputed' };
    const witness = this.#witness(id);
    if (witness === undefined) return {};
    return { agreement: witness.indexes.some((index) => this.#hasMajority(id, index)) ? 'agrees' : 'unconfirmed' };
  }

  /** Whether a majority of the voters has a member's state at an index. */
  #hasMajority(id: string, index: number): boolean {
    const [sharing] = this.#majorityIn({ to: index }) ?? [];
    return sharing !== undefined && this.#witness(id)?.agreesWith(sharing, { to: index }) === true;
  }

  /** Whether all members have reported their sample of an index. */
  isCompleteAt(index: number): boolean {
    return this.#members.every((one) => this.#witness(one.id)?.sampleAt(index) !== undefined);
  }

  #merge({ diverged, disputes }: Findings): void {
    const isCurrent = ({ id, stateId }: MemberState): boolean =>
      this.#members.some((one) => one.id === id && (!one.report || one.report.evidence.stateId === stateId));
    for (const one of diverged) if (isCurrent(one)) this.#addDiverged(one);
    for (const one of disputes) if (one.parties.every(isCurrent)) this.#addDispute(one);
  }

  #canConfirm(copy: Witness): boolean {
    // If the source is unknown, or is a copy itself, any one member may be the origin of the state.
    const source = this.#witnesses.find((one) => one.id === copy.evidence.copy!.source && this.#counts(one));
    const needed = source === undefined ? 2 : 1;
    const voters = this.#members.filter(({ id, isVoter }) => isVoter && !this.#diverged.has(id));
    return copy.indexes.some((to) => {
      const agreeing = this.#unjudged.filter((one) => one.agreesWith(copy, { to }));
      const independent = agreeing.filter((one) => one !== source && this.#counts(one));
      return independent.length >= needed || agreeing.filter(({ isVoter }) => isVoter).length === voters.length;
    });
  }

  #decide(span: Span): void {
    const present = this.#unjudged.filter((one) => one.hashOf(span) !== undefined);
    const index = Math.min(...present.map((one) => one.sampleAt(span.to)?.mismatchAt ?? span.to));
    const [right] = this.#majorityIn(span) ?? [];
    const wrong = present.filter((one) => (right ? !one.agreesWith(right, span) : this.#isWrongCopy(one, span)));
    for (const { id, state } of wrong) {
      const earlier = this.#disputes.filter((dispute) => isParty(dispute, id)).map((dispute) => dispute.index);
      this.#addDiverged({ ...state, index: Math.min(index, ...earlier) });
    }
    const partyOf = (one: Witness): Party => ({ ...one.state, hash: one.hashOf(span)! });
    for (const [a, b] of pairsOf(present))
      if (!a.agreesWith(b, span))
        this.#addDispute({ parties: [partyOf(a), partyOf(b)], span, index, omitsTexts: this.#omitsTexts });
  }

  /** The voters that agree in a span, if they are a majority. */
  #majorityIn(span: Span): readonly Witness[] | undefined {
    const voters = this.#unjudged.filter((one) => one.isVoter && this.#counts(one));
    // Voters that have differed before can agree again by chance.
    const earlier = this.#disputes.filter((dispute) => dispute.span.to <= span.to);
    return voters
      .map((one) => voters.filter((other) => other.agreesWith(one, span) && !areOpposed(earlier, one, other)))
      .filter((group) => pairsOf(group).every(([a, b]) => !areOpposed(earlier, a, b)))
      .find(({ length }) => this.#isMajority(length));
  }

  /** Whether an unconfirmed copy has the state of a diverged member, and of no member that counts. */
  #isWrongCopy(copy: Witness, { to }: Span): boolean {
    const isAlike = (one: Witness): boolean => one.agreesWith(copy, { to });
    const others = this.#unjudged.filter((one) => one.hashOf({ to }) !== undefined);
    if (others.every(isAlike) || others.some((one) => isAlike(one) && this.#counts(one))) return false;
    return this.#witnesses.some((one) => isAlike(one) && this.#diverged.has(one.id));
  }

  /** The voters that are yet to be compared, if they could give one side of the disputes a majority. */
  #awaited(): readonly string[] {
    if (this.#disputes.length === 0) return [];
    const voters = this.#members.filter(({ id, isVoter }) => isVoter && !this.#diverged.has(id));
    const absent = voters.filter((one) => !this.#isDisputed(one.id) && this.#canDecide(one));
    const parties = this.#witnesses.filter((one) => one.isVoter && this.#counts(one) && this.#isDisputed(one.id));
    const sides = parties.map((one) => parties.filter((other) => !areOpposed(this.#disputes, one, other)).length);
    return this.#isMajority(Math.max(0, ...sides) + absent.length) ? absent.map(({ id }) => id) : [];
  }

  /** Whether a member may still apply the disputed entries itself. One that waits for a snapshot will not. */
  #canDecide({ id, isReachable, report }: ComparedMember): boolean {
    if (report === undefined) return true;
    // A member that is down may have finished its copy after its last report.
    if (isReachable && report.waitingFor !== undefined) return false;
    const witness = this.#witness(id);
    if (witness === undefined || !this.#counts(witness)) return false;
    const [oldest = 0] = witness.indexes;
    return this.#disputes.some(({ span }) => oldest <= (span.from ?? span.to));
  }

  #addDiverged(diverged: Diverged): void {
    if (!this.#diverged.has(diverged.id)) this.#diverged.set(diverged.id, diverged);
    this.#disputes = this.#disputes.filter((dispute) => !isParty(dispute, diverged.id));
  }

  #addDispute(dispute: Dispute): void {
    const { parties } = dispute;
    if (parties.some(({ id }) => this.#diverged.has(id))) return;
    const isSame = (known: Dispute) => known.parties.every((one) => parties.some((other) => isSameState(one, other)));
    if (!this.#disputes.some(isSame)) this.#disputes = [...this.#disputes, dispute];
  }

  /** The witnesses without a verdict. */
  get #unjudged(): readonly Witness[] {
    return this.#witnesses.filter(({ id }) => !this.#diverged.has(id));
  }

  #witness(id: string): Witness | undefined {
    return this.#witnesses.find((one) => one.id === id);
  }

  /** False for an unconfirmed copy. */
  #counts(witness: Witness): boolean {
    return witness.evidence.copy === undefined || this.#confirmed.includes(witness);
  }

  #isDisputed(id: string): boolean {
    return this.#disputes.some((dispute) => isParty(dispute, id));
  }

  #isMajority(count: number): boolean {
    return 2 * count > this.#members.filter(({ isVoter }) => isVoter).length;
  }
}

function areOpposed(disputes: readonly Dispute[], a: Witness, b: Witness): boolean {
  return a !== b && disputes.some((dispute) => isParty(dispute, a.id) && isParty(dispute, b.id));
}

function pairsOf<A>(all: readonly A[]): (readonly [A, A])[] {
  return all.flatMap((a, i) => all.slice(i + 1).map((b) => [a, b] as const));
}

/** A member whose samples can be compared with those of others. */
class Witness {
  readonly id: string;
  readonly isVoter: boolean;
  readonly state: MemberState;
  readonly evidence: Evidence;
  readonly #samples: ReadonlyMap<number, Sample>;
  readonly #disputes: readonly Dispute[];

  /** @param omitsTexts whether to leave out the error texts of parked timers */
  constructor({ id, isVoter }: Member, evidence: Evidence, disputes: readonly Dispute[], omitsTexts: boolean) {
    this.id = id;
    this.isVoter = isVoter;
    this.state = { id, stateId: evidence.stateId };
    this.evidence = evidence;
    this.#samples = new Map(
      evidence.samples.map((one) => [one.index, omitsTexts ? { ...one, ...one.withoutTexts } : one]),
    );
    // A hash without the texts cannot be compared with one that has them.
    this.#disputes = disputes.filter((one) => (one.omitsTexts === true) === omitsTexts);
  }

  /** The indexes of its samples, ascending. */
  get indexes(): readonly number[] {
    return [...this.#samples.keys()];
  }

  sampleAt(index: number): Sample | undefined {
    return this.#samples.get(index);
  }

  /** Equal for members that agree in the span; undefined if neither its samples nor a dispute have it. */
  hashOf({ from, to }: Span): string | undefined {
    const first = this.sampleAt(from ?? to);
    const last = this.sampleAt(to);
    if (first && last) return `${last.state} ${(last.sum - first.sum) | 0}`;
    const disputes = this.#disputes.filter(({ span }) => span.from === from && span.to === to);
    return disputes.flatMap(({ parties }) => parties).find((party) => isSameState(party, this.state))?.hash;
  }

  agreesWith(other: Witness, span: Span): boolean {
    const hash = this.hashOf(span);
    return hash !== undefined && hash === other.hashOf(span);
  }

  /** The spans in which the two differ. States are compared first, since more members have a single sample. */
  differencesFrom(other: Witness): readonly Span[] {
    const shared = this.indexes.filter((index) => other.sampleAt(index) !== undefined);
    return shared.flatMap((to, i): Span[] => {
      if (!this.agreesWith(other, { to })) return [{ to }];
      const span = { from: shared[i - 1] ?? to, to };
      return this.agreesWith(other, span) ? [] : [span];
    });
  }
}

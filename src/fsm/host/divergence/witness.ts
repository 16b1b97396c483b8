import type { Member } from '../consensus.js';
import { isSameState, type Dispute, type Evidence, type MemberState, type Sample, type Span } from './findings.js';

/** A member whose samples can be compared with those of others. */
export class Witness {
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

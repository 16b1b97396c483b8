import type { Member } from '../consensus.js';
import type { Evidence, MemberState, Sample, Span } from './findings.js';

/** A member whose samples can be compared with those of others. */
export class Witness {
  readonly id: string;
  readonly isVoter: boolean;
  readonly state: MemberState;
  readonly evidence: Evidence;
  readonly #samples: ReadonlyMap<number, Sample>;

  constructor({ id, isVoter }: Member, evidence: Evidence) {
    this.id = id;
    this.isVoter = isVoter;
    this.state = { id, stateId: evidence.stateId };
    this.evidence = evidence;
    this.#samples = new Map(evidence.samples.map((sample) => [sample.index, sample]));
  }

  /** The indexes of its samples, ascending. */
  get indexes(): readonly number[] {
    return [...this.#samples.keys()];
  }

  sampleAt(index: number): Sample | undefined {
    return this.#samples.get(index);
  }

  /** Equal for members that agree in the span; undefined if a sample is missing. */
  hashOf({ from, to }: Span): string | undefined {
    const first = this.sampleAt(from ?? to);
    const last = this.sampleAt(to);
    return first && last && `${last.state} ${(last.sum - first.sum) | 0}`;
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

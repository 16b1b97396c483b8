import { binarySearch } from '../../../core/facade.js';
import { hashOf, mix } from '../../../features/commands/plain-hash.js';
import type { HostedState } from '../../../store/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import type { Answer } from '../../types.js';
import type { Hashes, Sample } from '../divergence/findings.js';
import type { Check } from '../envelope.js';

/** The maximum number of digests in one entry: about 100 kB, or twice that with parked timers. */
const CHECK_MAX = 8192;

/** Checked entries that keep their samples, so that a node that starts between two checks can be compared. */
const ENTRIES_KEPT = 4096;

/** Checks that keep their samples, so that a lagging member can be compared: about an hour of writes. */
const CHECKS_KEPT = 8192;

/** The newest samples that each report has. */
const CHECKS_REPORTED = 8;

interface Digests extends Hashes {
  /** Covers the state, the events and the answer. */
  readonly digest: number;
  /** Covers the state and the events. `sum` adds these up. */
  readonly stored: number;
}

interface Outcome {
  readonly index: number;
  readonly whole: Digests;
  /** Without the error texts of parked timers. The same object if that makes no difference. */
  readonly withoutTexts: Digests;
}

const NO_SUMS = { whole: { sum: 0 }, withoutTexts: { sum: 0 } };

/** The digests of the entries that this node has applied since it started, or since its state was replaced. */
export class OutcomeDigests {
  /** The outcomes that are not yet compared with the leader's. All lists ascend by index. */
  #unchecked: Outcome[] = [];
  #checked: readonly Outcome[] = [];
  /** The first sample, and the last one of each check. */
  #samples: Sample[] = [];
  /** The samples of the last report. They stay for as long as the leader asks for them. */
  #reported: readonly Sample[] = [];
  #last: Readonly<Record<'whole' | 'withoutTexts', Pick<Hashes, 'sum'>>> = NO_SUMS;

  get size(): number {
    return this.#unchecked.length;
  }

  get hasFullCheck(): boolean {
    return this.size >= CHECK_MAX;
  }

  /** The index of the last entry that needs no further check; undefined before the first activation. */
  get checkedIndex(): number | undefined {
    return this.#samples.at(-1)?.index;
  }

  /** Starts over with the state of a machine. */
  reset({ fsm, isActive }: { readonly fsm: ReplicatedFsm; readonly isActive: boolean }): void {
    this.#unchecked = [];
    this.#checked = [];
    this.#reported = [];
    this.#samples = isActive ? [firstSample(fsm.appliedIndex, fsm.setup.hosted)] : [];
    this.#last = NO_SUMS;
  }

  /** Records the digests of an entry that was just applied. Omits error messages, which vary between Node versions. */
  add(answer: Answer<unknown>, { shortHash, shortHashWithoutTexts, newestBatch }: HostedState): void {
    const events = (newestBatch?.events ?? []).map(({ type, stream, data }) => hashOf([type, stream, data]));
    const last = this.#last;
    const whole = digestsOf(answer, events, shortHash, last.whole.sum);
    const isSame = shortHashWithoutTexts === shortHash && last.withoutTexts.sum === last.whole.sum;
    const withoutTexts = isSame ? whole : digestsOf(answer, events, shortHashWithoutTexts, last.withoutTexts.sum);
    const outcome = { index: answer.index, whole, withoutTexts };
    this.#unchecked.push(outcome);
    this.#last = outcome;
  }

  /** The oldest digests, for the leader's next check entry. */
  toCheck(omitsTexts: boolean): Pick<Check, 'steps' | 'digests' | 'sum' | 'withoutTexts'> {
    const outcomes = this.#unchecked.slice(0, CHECK_MAX);
    const hasTexts = outcomes.some(({ whole, withoutTexts }) => whole.state !== withoutTexts.state);
    return {
      steps: outcomes.map(({ index }, i) => index - (outcomes[i - 1]?.index ?? 0)),
      ...listOf(outcomes.map(({ whole }) => whole)),
      ...(omitsTexts && hasTexts && { withoutTexts: listOf(outcomes.map(({ withoutTexts }) => withoutTexts)) }),
    };
  }

  /**
   * Compares the digests up to the last one of a check. Returns the index of the first difference, if only results
   * differ, or if the check has no sum. Other differences are for the majority to judge.
   */
  compare(check: Check): number | undefined {
    const leaders = check.withoutTexts ?? check;
    let mismatchAt: number | undefined;
    let index = 0;
    let count = 0;
    let sum = 0;
    for (const [i, step] of check.steps.entries()) {
      index += step;
      while (count < this.size && this.#unchecked[count]!.index <= index) count++;
      const own = this.#unchecked[count - 1];
      if (own?.index !== index) continue;
      const { stored, digest } = check.withoutTexts === undefined ? own.whole : own.withoutTexts;
      sum = (sum + stored) | 0;
      if (digest !== leaders.digests[i]) mismatchAt ??= index;
    }
    if (count > 0) this.#markChecked(count, mismatchAt);
    return leaders.sum === undefined || leaders.sum === sum ? mismatchAt : undefined;
  }

  #markChecked(count: number, mismatchAt: number | undefined): void {
    this.#checked = this.#checked.concat(this.#unchecked.splice(0, count)).slice(-ENTRIES_KEPT);
    this.#samples.push({ ...sampleOf(this.#checked.at(-1)!), ...(mismatchAt !== undefined && { mismatchAt }) });
    if (this.#samples.length > CHECKS_KEPT) this.#samples.shift();
  }

  /** The samples for a report: the oldest, the newest ones, and those of the wanted indexes that this node has. */
  samples(wanted: readonly number[]): readonly Sample[] {
    const own = [...this.#samples.slice(0, 1), ...this.#samples.slice(-CHECKS_REPORTED)];
    const indexes = new Set([...own.map(({ index }) => index), ...wanted]);
    this.#reported = [...indexes].sort((a, b) => a - b).flatMap((index) => this.#sampleAt(index) ?? []);
    return this.#reported;
  }

  #sampleAt(index: number): Sample | undefined {
    const outcome = find(this.#checked, index) ?? find(this.#unchecked, index);
    return find(this.#samples, index) ?? find(this.#reported, index) ?? (outcome && sampleOf(outcome));
  }
}

/** @param events their hashes @param state 32 bits of the state hash @param before the sum up to the previous entry */
function digestsOf(answer: Answer<unknown>, events: readonly number[], state: number, before: number): Digests {
  let stored = mix(state, answer.index);
  let digest = mix(state, hashOf(answer.status));
  if (answer.status === 'accepted') digest = mix(digest, hashOf(answer.value));
  if (answer.status === 'rejected') digest = mix(digest, hashOf(answer.code));
  for (const event of events) {
    digest = mix(digest, event);
    stored = mix(stored, event);
  }
  // Mix once more, or small differences in two entries could cancel out in the sum.
  stored = mix(stored, stored >>> 15);
  return { state, sum: (before + stored) | 0, digest, stored };
}

function listOf(all: readonly Digests[]): NonNullable<Check['withoutTexts']> {
  return { digests: all.map(({ digest }) => digest), sum: all.reduce((sum, { stored }) => (sum + stored) | 0, 0) };
}

function firstSample(index: number, { shortHash, shortHashWithoutTexts }: HostedState): Sample {
  const withoutTexts = { state: shortHashWithoutTexts, sum: 0 };
  return { index, state: shortHash, sum: 0, ...(shortHashWithoutTexts !== shortHash && { withoutTexts }) };
}

function sampleOf({ index, whole, withoutTexts }: Outcome): Sample {
  const { state, sum } = withoutTexts;
  return { index, state: whole.state, sum: whole.sum, ...(withoutTexts !== whole && { withoutTexts: { state, sum } }) };
}

function find<S extends Pick<Sample, 'index'>>(samples: readonly S[], index: number): S | undefined {
  const found = samples[binarySearch(0, samples.length, (at) => samples[at]!.index >= index)];
  return found?.index === index ? found : undefined;
}

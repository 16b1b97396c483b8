import { binarySearch, isPlainObject } from '../../../core/facade.js';
import type { HostedState } from '../../../store/facade.js';
import type { ReplicatedFsm } from '../../replicated-fsm.js';
import type { Answer } from '../../types.js';
import type { Sample } from '../divergence/findings.js';
import type { Check } from '../envelope.js';

/** The maximum number of digests in one entry: about 100 kB. */
const CHECK_MAX = 8192;

/** Results are hashed only to this depth, so that cyclic results can be hashed too. */
const DEPTH_MAX = 8;

/** Checked entries that keep their samples, so that a node that starts between two checks can be compared. */
const ENTRIES_KEPT = 4096;

/** Checks that keep their samples, so that a lagging member can be compared: about an hour of writes. */
const CHECKS_KEPT = 8192;

/** The newest samples that each report has. */
const CHECKS_REPORTED = 8;

interface Outcome extends Sample {
  /** Covers the state, the events and the answer. */
  readonly digest: number;
  /** Covers the state and the events. `sum` adds these up. */
  readonly stored: number;
}

/** The digests of the entries that this node has applied since it started, or since its state was replaced. */
export class OutcomeDigests {
  /** The outcomes that are not yet compared with the leader's. All lists ascend by index. */
  #unchecked: Outcome[] = [];
  #checked: readonly Outcome[] = [];
  /** The first sample, and the last one of each check. */
  #samples: Sample[] = [];
  /** The samples of the last report. They stay for as long as the leader asks for them. */
  #reported: readonly Sample[] = [];
  #sum = 0;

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
    this.#samples = isActive ? [{ index: fsm.appliedIndex, state: fsm.setup.hosted.shortHash | 0, sum: 0 }] : [];
    this.#sum = 0;
  }

  /** Records the digest of an entry that was just applied. Omits error messages, which vary between Node versions. */
  add(answer: Answer<unknown>, { shortHash, newestBatch }: HostedState): void {
    const { index } = answer;
    let stored = mix(shortHash, index);
    let digest = mix(shortHash, hashOf(answer.status));
    if (answer.status === 'accepted') digest = mix(digest, hashOf(answer.value));
    if (answer.status === 'rejected') digest = mix(digest, hashOf(answer.code));
    for (const { type, stream, data } of newestBatch?.events ?? []) {
      const event = hashOf([type, stream, data]);
      digest = mix(digest, event);
      stored = mix(stored, event);
    }
    // Mix once more, or small differences in two entries could cancel out in the sum.
    stored = mix(stored, stored >>> 15);
    this.#sum = (this.#sum + stored) | 0;
    this.#unchecked.push({ index, state: shortHash | 0, sum: this.#sum, digest, stored });
  }

  /** The oldest digests, for the leader's next check entry. */
  toCheck(): Pick<Check, 'steps' | 'digests' | 'sum'> {
    const outcomes = this.#unchecked.slice(0, CHECK_MAX);
    return {
      steps: outcomes.map(({ index }, i) => index - (outcomes[i - 1]?.index ?? 0)),
      digests: outcomes.map(({ digest }) => digest),
      sum: outcomes.reduce((sum, { stored }) => (sum + stored) | 0, 0),
    };
  }

  /**
   * Compares the digests up to the last one of a check. Returns the index of the first difference, if only results
   * differ, or if the leader runs memoir 0.9. Other differences are for the majority to judge.
   */
  compare(check: Check): number | undefined {
    let mismatchAt: number | undefined;
    let index = 0;
    let count = 0;
    let sum = 0;
    for (const [i, step] of check.steps.entries()) {
      index += step;
      while (count < this.size && this.#unchecked[count]!.index <= index) count++;
      const own = this.#unchecked[count - 1];
      if (own?.index !== index) continue;
      sum = (sum + own.stored) | 0;
      if (own.digest !== check.digests[i]) mismatchAt ??= index;
    }
    if (count > 0) this.#markChecked(count, mismatchAt);
    return check.sum === undefined || check.sum === sum ? mismatchAt : undefined;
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

function sampleOf({ index, state, sum }: Outcome): Sample {
  return { index, state, sum };
}

function find<S extends Sample>(samples: readonly S[], index: number): S | undefined {
  const found = samples[binarySearch(0, samples.length, (at) => samples[at]!.index >= index)];
  return found?.index === index ? found : undefined;
}

/** A step of FNV-1a, with a rotation so that high bits count, too. Nodes of all versions must agree on it. */
function mix(hash: number, word: number): number {
  return Math.imul(((hash << 5) | (hash >>> 27)) ^ word, 0x01000193);
}

/** Hashes the plain data in any value. The order of an object's fields does not count. */
export function hashOf(value: unknown, depth = 0): number {
  if (value === undefined || depth > DEPTH_MAX) return 0;
  let hash = 1;
  if (
    typeof value === 'string' ||
    typeof value === 'number' ||
    typeof value === 'boolean' ||
    typeof value === 'bigint'
  ) {
    const text = String(value);
    for (let i = 0; i < text.length; i++) hash = mix(hash, text.charCodeAt(i));
  } else if (Array.isArray(value)) {
    for (const item of value) hash = mix(hash, hashOf(item, depth + 1));
  } else if (value instanceof Uint8Array) {
    for (const byte of value) hash = mix(hash, byte);
  } else if (value instanceof Date) {
    hash = hashOf(value.getTime());
  } else if (isPlainObject(value)) {
    for (const name in value)
      if (value[name] !== undefined) hash = (hash + mix(hashOf(name), hashOf(value[name], depth + 1))) | 0;
  }
  return hash;
}

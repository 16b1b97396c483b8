import { isPlainObject, MemoirError } from '../../../core/facade.js';
import type { HostedState } from '../../../store/facade.js';
import type { Answer } from '../../types.js';
import type { Check } from '../envelope.js';

/** The maximum number of digests in one entry: about 100 kB. */
const CHECK_MAX = 8192;

/** Results are hashed only to this depth, so that cyclic results can be hashed too. */
const DEPTH_MAX = 8;

/** The digests of the outcomes that this node has not yet compared with the leader's. */
export class OutcomeDigests {
  readonly #byIndex = new Map<number, number>();
  /** The index of the first entry whose digest was not the leader's. */
  divergedAt: number | undefined;

  get size(): number {
    return this.#byIndex.size;
  }

  get hasFullCheck(): boolean {
    return this.size >= CHECK_MAX;
  }

  /** Records the digest of an entry that was just applied. Omits error messages, which vary between Node versions. */
  add(answer: Answer<unknown>, { shortHash, newestBatch }: HostedState): void {
    let digest = mix(shortHash, hashOf(answer.status));
    if (answer.status === 'accepted') digest = mix(digest, hashOf(answer.value));
    if (answer.status === 'rejected') digest = mix(digest, hashOf(answer.code));
    for (const { type, stream, data } of newestBatch?.events ?? []) digest = mix(digest, hashOf([type, stream, data]));
    this.#byIndex.set(answer.index, digest);
  }

  /** The oldest digests, for the leader's next check entry. */
  toCheck(): Pick<Check, 'steps' | 'digests'> {
    const steps: number[] = [];
    const digests: number[] = [];
    let last = 0;
    for (const [index, digest] of this.#byIndex) {
      if (steps.length === CHECK_MAX) break;
      steps.push(index - last);
      digests.push(digest);
      last = index;
    }
    return { steps, digests };
  }

  /** Compares, and forgets, the digests up to the last one of a check. Returns true at the first difference. */
  compare({ steps, digests }: Check): boolean {
    const known = this.divergedAt;
    let index = 0;
    for (const [i, step] of steps.entries()) {
      index += step;
      const own = this.#byIndex.get(index);
      if (own !== undefined && own !== digests[i]) this.divergedAt ??= index;
    }
    for (const checked of this.#byIndex.keys()) {
      if (checked > index) break;
      this.#byIndex.delete(checked);
    }
    return this.divergedAt !== known;
  }

  /** Call when the state was replaced by that of another node. */
  reset(): void {
    this.#byIndex.clear();
    this.divergedAt = undefined;
  }
}

export function divergedError(who: string, index: number): MemoirError {
  const problem = `${who} has diverged from the leader: the outcome of entry ${index} is the first that differs`;
  const cause = 'A handler is not deterministic, or was changed without a new release';
  const advice = 'node.status().members shows which nodes differ: deploy the right code, and replace them';
  return new MemoirError('ImpureFold', `${problem}. ${cause}. ${advice}`, { reason: 'NodeDiverged', offset: index });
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

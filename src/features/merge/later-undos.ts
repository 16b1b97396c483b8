import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { AnyBatch } from '../../log/batch.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import type { ForkLink } from './fork-link.js';
import type { ReplayWarning } from './merge-types.js';

/** Finds an undo of a replayed batch after the end of the replay. The fork still has what that batch did there. */
export class LaterUndos {
  readonly #parent: ForkLink['parent'];
  readonly #origin: number;
  readonly #base: number;
  #read: number;
  #found: number | undefined;

  constructor({ parent, base }: ForkLink, origin: number) {
    this.#parent = parent;
    this.#origin = origin;
    this.#base = base;
    this.#read = base === origin ? Infinity : base;
  }

  /** Reads the batches that are committed. */
  *read(pacer: Pacer): Steps<void> {
    const { retained } = this.#parent;
    const batches = retained.reader(pacer);
    while (this.#read < retained.head) this.#look(yield* batches.at(++this.#read));
  }

  /** Call it in the transaction, where it looks at the remaining batches. @throws `Conflict` */
  warnings(): readonly ReplayWarning[] {
    const { committer } = this.#parent;
    for (let next = this.#read + 1; next <= committer.head; next++) {
      const batch = committer.find(next);
      if (batch === undefined) throw new MemoirError('Conflict', 'the store has moved on too far: merge again');
      this.#look(batch);
    }
    const offset = this.#found;
    if (offset === undefined) return [];
    const message = `batch ${offset} has undone a replayed batch since: replay onto this fork again, to catch up`;
    return [{ kind: 'undo', offset, message }];
  }

  #look({ offset, meta: { undoes, undoesRange } }: AnyBatch): void {
    const { from, to } = isPlainObject(undoesRange) ? undoesRange : { from: undoes, to: undoes };
    if (Number(to) > this.#origin && Number(from) <= this.#base) this.#found ??= offset;
  }
}

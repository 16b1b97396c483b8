import { MemoirError, show } from '../../platform/errors.js';
import type { MergeParts } from './expired-rows.js';

/** The merges of one fork. Their transaction ids reveal one that is still pending, or whose outcome was unknown. */
export class MergeAttempts {
  /** The ids of those that have written their rows, and so may have been committed. */
  readonly ids = new Set<string>();
  /** The batch that has merged the fork. Ids alone would not do: a store forgets them after a while. */
  offset: number | undefined;
  readonly #parent: MergeParts;
  readonly #lineage: string;
  #count = 0;

  constructor(parent: MergeParts, lineageOfFork: string) {
    this.#parent = parent;
    this.#lineage = lineageOfFork;
  }

  newId(): string {
    return `merge ${this.#lineage} ${this.#count++}`;
  }

  /** @throws `Conflict` if the fork is merged */
  checkUnmerged(): void {
    const offset = this.offset ?? [...this.ids].map((id) => this.#mergedWith(id)).find(Boolean);
    if (offset === undefined) return;
    const message = `batch ${offset} has already merged this fork: make a new one for further changes`;
    throw new MemoirError('Conflict', message, { reason: 'AlreadyMerged', offset });
  }

  /** @throws `Conflict` if the id is that of a batch which has not merged this fork */
  checkId(id: string, offset = this.#parent.pending.find(id)?.offset): void {
    if (offset === undefined || offset === (this.offset ?? this.#mergedWith(id))) return;
    const message =
      `this fork is not merged with the id ${show(id)}, because batch ${offset} has used it: unless that batch has ` +
      'already done the same work, use a new id';
    throw new MemoirError('Conflict', message, { reason: 'IdReused', offset, id });
  }

  #mergedWith(id: string): number | undefined {
    const { pending, committer } = this.#parent;
    const offset = this.ids.has(id) ? pending.find(id)?.offset : undefined;
    const batch = offset === undefined ? undefined : committer.find(offset);
    return batch === undefined || batch.meta['merges'] === this.#lineage ? offset : undefined;
  }
}

import { MemoirError, show } from '../../platform/errors.js';
import type { MergeParts } from './expired-rows.js';

/** The merges of one fork. Their transaction ids reveal one that is still pending, or whose outcome was unknown. */
export class MergeAttempts {
  /** The offset of the batch that merged the fork. Kept here, because a store forgets old transaction ids. */
  offset: number | undefined;
  /** By id, the offsets of the attempts that have written their rows, and so may have been committed. */
  readonly #written = new Map<string, number>();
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

  add(id: string, offset: number): void {
    this.#written.set(id, offset);
  }

  /** @throws `AlreadyMerged` if the fork is merged */
  checkUnmerged(): void {
    const offset = this.offset ?? [...this.#written.keys()].map((id) => this.#mergedWith(id)).find(Boolean);
    if (offset === undefined) return;
    const message = `batch ${offset} has already merged this fork: make a new one for further changes`;
    throw new MemoirError('AlreadyMerged', message, { reason: 'AlreadyMerged', offset });
  }

  /** @throws `IdReused` if the id is that of a batch which has not merged this fork */
  checkId(id: string, offset = this.#parent.pending.find(id)?.offset): void {
    if (offset === undefined || offset === (this.offset ?? this.#mergedWith(id))) return;
    const message =
      `this fork is not merged with the id ${show(id)}, because batch ${offset} has used it: unless that batch has ` +
      'already done the same work, use a new id';
    throw new MemoirError('IdReused', message, { reason: 'IdReused', offset, id });
  }

  #mergedWith(id: string): number | undefined {
    const { pending, committer, retained } = this.#parent;
    const tried = this.#written.get(id);
    if (tried === undefined) return undefined;
    // Check by offset first: a cluster replaces the id with the Raft index, but commits at this offset or not at all.
    if (retained.find(tried)?.meta['merges'] === this.#lineage) return tried;
    const offset = pending.find(id)?.offset;
    const batch = offset === undefined ? undefined : committer.find(offset);
    return batch === undefined || batch.meta['merges'] === this.#lineage ? offset : undefined;
  }
}

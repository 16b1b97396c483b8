import { VersionChain } from './version-chain.js';

export class RowCountHistory {
  /** Includes the running transaction. */
  current = 0;
  /** The count after the last transaction, the version since which it holds, and the counts before. */
  #committed = 0;
  #since = 0;
  readonly #previous = new VersionChain<number>();

  /** The count at a version; Infinity includes the running transaction. */
  at(version: number): number {
    if (version === Infinity) return this.current;
    return version >= this.#since ? this.#committed : (this.#previous.at(version) ?? 0);
  }

  endTransaction(version: number): void {
    if (this.current === this.#committed) return;
    this.#previous.push(this.#since, this.#committed);
    this.#committed = this.current;
    this.#since = version;
  }

  /** Drops counts that only versions before `floor` see. */
  trim(floor: number): void {
    this.#previous.trim(floor, this.#since);
  }
}

import type { Subscription } from 'rxjs';

import type { MemoirError, Position } from '../../../../src/entries/index.js';
import type { AppNode, Line } from './releases.js';
import { isUnfit } from './server.js';

interface Item {
  readonly offset: number;
  readonly at: number;
  readonly changes: readonly { readonly table: string; readonly before?: { until: number }; readonly after?: Line }[];
}

/** Follows the journal on one node, and resumes on another when that one is gone. */
export class Subscriber {
  readonly #onLine: (line: Line, lineage: string) => void;
  readonly #fail: (error: unknown) => void;
  #subscription: Subscription | undefined;
  /** Undefined if it has to begin at the present. */
  #from: Position | undefined;
  /** The position of the line that must come next. */
  next = 0;

  constructor(onLine: (line: Line, lineage: string) => void, fail: (error: unknown) => void) {
    this.#onLine = onLine;
    this.#fail = fail;
  }

  /** Does nothing while it is subscribed. */
  connect(node: AppNode): void {
    if (this.#subscription?.closed === false || node.status().state !== 'running') return;
    try {
      const { head, lineage } = node.store;
      if (this.#from === undefined) {
        this.next = node.store.now().journal.size;
        this.#from = { lineage, offset: head + 1 };
      } else if (lineage === this.#from.lineage && head + 1 < this.#from.offset) return;
      const options = { from: this.#from, tables: ['journal', 'leases'], erasures: 'handled' } as const;
      this.#subscription = node.store.changes(options).subscribe({
        next: (item) => this.#onItem(item as unknown as Item),
        error: (error: MemoirError) => this.#onError(error),
      });
    } catch (error) {
      this.#onError(error as MemoirError);
    }
  }

  #onItem({ offset, at, changes }: Item): void {
    const { lineage, offset: first } = this.#from!;
    if (offset < first) this.#fail(new Error(`a stream has repeated offset ${offset}`));
    this.#from = { lineage, offset: offset + 1 };
    for (const { table, before, after } of changes) {
      if (table === 'journal') {
        if (after!.position !== this.next++)
          this.#fail(new Error(`a stream has line ${after!.position} in place of ${this.next - 1}`));
        this.#onLine(after!, lineage);
      } else if (after === undefined && before!.until > at) this.#fail(new Error('a row has expired early'));
    }
  }

  #onError(error: MemoirError): void {
    if (['OffsetCompacted', 'LineageChanged'].includes(error.code)) this.#from = undefined;
    // An upgraded node refuses reads until its data upgrade has run.
    else if (error.code !== 'StoreClosed' && error.reason !== 'ReleaseInactive' && !isUnfit(error)) this.#fail(error);
  }
}

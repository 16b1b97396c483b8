import type { StoreParts } from '../../core/store-parts.js';
import { detached } from '../../platform/async/async-context.js';
import type { ProjectionPast } from '../past/projection-past.js';

type Parts = Pick<StoreParts, 'feed' | 'views' | 'liveQueries' | 'transactions'> & {
  readonly settings: { readonly machine?: unknown };
};

/** Throws if the rows of a table are known to be wrong. */
type Check = (table: string) => void;

/** Refuses all reads of the tables in which a check has found wrong rows, except for those of folds. */
export class RefusedReads {
  readonly #parts: Parts;
  readonly #past: ProjectionPast;
  readonly #checks = new Set<Check>();

  constructor(parts: Parts, past: ProjectionPast) {
    this.#parts = parts;
    this.#past = past;
  }

  /** Call whenever the answers of a check change. Reads pay for it only from the first call on. */
  update(check: Check): void {
    const { views, feed, liveQueries } = this.#parts;
    if (this.#checks.size === 0) this.#restrict();
    this.#checks.add(check);
    // The newest view keeps the readers that it has checked.
    views.reset();
    void Promise.resolve().then(() => feed.closed || feed.after(() => detached(() => liveQueries.reset())));
  }

  /** @throws `ProjectionStale` if the rows of a table are refused */
  check(table: string): void {
    const { settings, transactions } = this.#parts;
    // Other machines may not have the same findings, and a command must have the same outcome on all.
    if (settings.machine !== undefined && transactions.isOpen) return;
    for (const check of this.#checks) check(table);
  }

  #restrict(): void {
    this.#past.restrict((check) => (table, at) => {
      this.check(table);
      check(table, at);
    });
    this.#parts.transactions.hooks.set('checkBodyRead', 'projections', (table) => this.check(table));
  }
}

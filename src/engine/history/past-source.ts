import type { AnyChange } from '../../log/batch.js';
import type { OffsetRange } from '../../log/history/archive.js';
import type { ResultLimit } from '../../log/history/result-limit.js';
import type { StreamPast } from '../../log/streams/streams.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { PinnedState } from '../views/view.js';
import type { AnyRowChange, RowRef } from './row-history.js';

export interface HistoryQuery extends OffsetRange {
  /** True if the caller has specified the start of the range. Only the rules of version 0 depend on it. */
  readonly isExplicit: boolean;
  readonly limit: ResultLimit | undefined;
}

/** The offsets of two states. `from` may be the later one. */
export interface DiffQuery extends OffsetRange {
  /** Undefined for all tables. The result may have wrong changes of the others, which the caller must remove. */
  readonly tables: ReadonlySet<string> | undefined;
}

/** How a store reads its past: `memoryPast` in `memoir/core`, which omits the optional methods, else `FullPast`. */
export interface PastSource extends StreamPast {
  /** Opens the state of `asOf`. */
  stateAt(offset: number, label: string, pacer: Pacer): Steps<PinnedState>;
  /** True for a state that must not be read from the row versions in memory. */
  needsReplay?(offset: number): boolean;
  /** Creates a new view's `checkTable`, which throws if a table is not up to date at an offset. */
  tableCheck?(): (table: string, offset: number) => void;
  /** False if `tableCheck` refuses the current state of a table. */
  canRead?(table: string): boolean;
  /** True if the error of a live query ends with a rebuild that is pending. @throws if that rebuild has failed */
  awaitsRebuild?(error: unknown): boolean;
  history(row: RowRef, query: HistoryQuery, pacer: Pacer): Steps<readonly AnyRowChange[]>;
  diff(query: DiffQuery, pacer: Pacer): Steps<readonly AnyChange[]>;
  resultLimit?(kind: 'history' | 'diff'): ResultLimit;
  /** Drops what was derived from history that has been removed between transactions. */
  trim?(): void;
}

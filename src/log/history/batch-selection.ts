import type { Key } from '../../codecs/keys/key.js';
import type { AnyBatch, AnyChange } from '../batch.js';

/** Decides by its key whether an update is needed. It gets the new row also as `before`, and must not keep it. */
export type UpdateFilter = (update: AnyChange) => boolean;

/**
 * The parts of stored batches that a reader needs. It gets every batch, with at least these parts, and must ignore the
 * others. Such a batch may be partial, so it must not reach a program, a cache or a log unfiltered. A batch without
 * selected changes and events may also lack its `id`, `meta` and `sequences`.
 *
 * A batch is always whole if one of its sequences is not routine (see `isRoutine`), such as that of an erasure, or if
 * it has an event of a type that is neither defined nor dropped.
 */
export interface BatchSelection {
  /** The tables whose changes are needed. Default: all. */
  readonly tables?: readonly string[] | undefined;
  readonly events: readonly string[];
  /** Set if only the row with this primary key is needed. */
  readonly key?: Key | undefined;
  /** Selected tables in whose updates `before` is not needed. It may then be the same row as `after`. */
  readonly withoutBefore?: readonly string[] | undefined;
  /** For selected tables of which only a few rows are needed. */
  readonly updateFilters?: ReadonlyMap<string, UpdateFilter> | undefined;
  /** True if `id`, `meta` and the routine `sequences` are not needed. */
  readonly withoutMeta?: boolean | undefined;
}

/** True if a selective decoder has found nothing in a batch, so that a reader of many batches may leave it out. */
export function isUnselected(selected: AnyBatch | undefined): boolean {
  return selected !== undefined && selected.changes.length + selected.events.length === 0;
}

import type { Ancestry } from '../../log/lineage.js';
import type { OffsetHints } from '../../log/position.js';
import type { StreamOrigins } from '../../log/streams/streams.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { StoredFollowers } from './pins.js';

/**
 * What differs between kinds of log. The code that opens a store passes the members that apply. Objects that are made
 * from the store's parts come from methods, which are not called before they exist.
 */
export interface LogKind extends StreamOrigins, Pick<OffsetHints, 'adviceFor'> {
  /** For a writer of a shared log. */
  readonly ancestry?: Ancestry;
  /** For a writer of a shared log. */
  storedFollowers?(): StoredFollowers | undefined;
  /** Waits for the batches of a shared log, or of the source of a background projection. */
  catchUp?(pacer: Pacer): Promise<void>;
  /** Answers `mayBeBehind` of views for a store that can see its source. Requires `catchUp`. */
  lacksBatches?(time: number): boolean;
  /** Set for the store of a node. */
  readonly node?: NodeLogKind;
}

export interface NodeLogKind {
  /** The `index` and the `term` that the handler of the batch at an offset gets. */
  entryAt(offset: number): { readonly index: number; readonly term: number };
  /** Resolves when the node has caught up with a leader for the first time, or has stopped. */
  whenStarted(): Promise<void>;
  /** True if the error of a read ends with a deploy or its rollback. */
  awaitsRelease(error: unknown): boolean;
}

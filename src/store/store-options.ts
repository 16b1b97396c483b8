import type { Tables } from '../codecs/definitions/table-types.js';
import type { Keep } from '../log/retention-options.js';
import type { Limits } from '../txn/writes/write-context.js';

/** The limits of a strict store. */
export interface Strict {
  /** The number of consecutive rows that a `filter` may reject. */
  readonly filterRows: number;
}

/** The options that every store has. */
export interface CoreOptions<S extends Tables> extends Partial<Limits> {
  /** The tables by name, each created by `table`. */
  readonly tables: S;
  /** How much history to keep. Default: the last 100,000 batches. */
  readonly keep?: Keep;
  /**
   * The number of newest batches whose ids are remembered, at about 150 bytes per id that a caller gave. Default:
   * 100,000.
   */
  readonly idWindow?: number;
  /** Bytes of history that views and followers may pin beyond `keep`. Default: 256 MiB. */
  readonly pinnedBytesMax?: number;
  /**
   * Refuses queries that need an index: a `filter` that rejects more than `filterRows` consecutive rows throws
   * `FilterRefused`. Default: no limit.
   */
  readonly strict?: Strict;
  /**
   * In development (the default), rows that you read are frozen and have copies of Dates and bytes, rows with accessors
   * or with symbols as names are refused, and a fold that uses the clock, random numbers or timers throws `ImpureFold`,
   * as in `purely`.
   */
  readonly mode?: 'development' | 'production';
  /** Returns milliseconds since 1970. Default: `Date.now`. Commit times never go back, even if the clock does. */
  readonly clock?: () => number;
  /** The lineage of the log. Default: a random id. */
  readonly lineage?: string;
  /**
   * Receives errors that no caller can catch: those of subscribers, damaged snapshots or ones that cannot be saved, and
   * failures of the log. Default: `console.error`.
   */
  readonly onError?: (error: unknown) => void;
}

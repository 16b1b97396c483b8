import type { AnyBatch } from '../../../core/facade.js';

/** What the batch of an erasure says about it, even after the values are gone. */
export interface Erases {
  readonly table: string;
  /** Absent if whole rows are erased. */
  readonly fields?: readonly string[];
  /** Has a property for each other table whose history has changed. */
  readonly others?: object;
}

/** Undefined unless an erasure has made the batch. Any `meta` may have `erases`, but this sequence is reserved. */
export function erasesOf({ offset, sequences, meta }: AnyBatch): Erases | undefined {
  return sequences?.['memoir.erasure'] === offset ? (meta['erases'] as Erases) : undefined;
}

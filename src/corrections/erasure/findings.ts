import type { AnyBatch } from '../../log/batch.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';

/** What an erasure has found in the scanned batches and rows. Scanning the same data again adds no duplicates. */
export class Findings {
  /** The offsets of the batches that have changed, other than in the tables of projections that are folded again. */
  readonly changed = new Set<number>();
  /** For each projection input (such as a table or an event type) that the erasure changes, the first offset. */
  readonly touched = new Map<string, number>();
  /** The tables of projections in which `eraseIn` has changed or removed a row, in any state. */
  readonly changedBySearch = new Set<string>();
  /** Those of them that have lost a row, because its key has one of the texts, each with the first such state. */
  readonly removedBySearch = new Map<string, number>();
  /** True if a declared personal field held values of the erased row. */
  hasDeclaredValues = false;

  touch(input: string, offset: number): void {
    if (offset < (this.touched.get(input) ?? Infinity)) this.touched.set(input, offset);
  }

  touchTable(table: string, offset: number): void {
    this.touch(`table ${table}`, offset);
  }

  touchEvent(type: string, offset: number): void {
    this.touch(`event ${type}`, offset);
  }

  /** Records that a batch's id or `meta` has changed. That affects the folds of all its changes and events. */
  touchLabels({ offset, changes, events }: AnyBatch): void {
    for (const { table } of changes) this.touch(`labels of table ${table}`, offset);
    for (const { type } of events) this.touch(`labels of event ${type}`, offset);
  }

  /** The first state in which a projection may have erased values; Infinity if there is none. */
  firstTouched({ from, tables, sources, changes, events }: ProjectionDefinition): number {
    const inputs = [...sources.keys(), ...tables.keys()].map((table) => `table ${table}`);
    for (const type of events.keys()) inputs.push(`event ${type}`, `labels of event ${type}`);
    if (from === 'log') for (const table of changes.keys()) inputs.push(`labels of table ${table}`);
    return Math.min(...inputs.map((input) => this.touched.get(input) ?? Infinity));
  }
}

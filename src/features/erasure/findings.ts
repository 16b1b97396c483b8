import type { AnyBatch } from '../../log/batch.js';
import { getOrInsert } from '../../platform/collections/maps.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ErasureDoubt } from './erasure-types.js';
import { rowId } from './targets/erasure-plan.js';

/** The maximum length of each list in a receipt. For `unsure`, it applies per `reason` and `isReplaced`. */
export const LISTED_MAX = 1000;

export type Place = Pick<ErasureDoubt, 'offset' | 'place' | 'event'>;

interface ListedRow {
  readonly table: string;
  readonly key: unknown;
}

/** What an erasure has found in the scanned batches and rows. Scanning the same data again adds no duplicates. */
export class Findings {
  /** The offsets of the batches that have changed, other than in the tables of projections that are folded again. */
  readonly changed = new Set<number>();
  /** For each projection input (such as a table or an event type) that the erasure changes, the first offset. */
  readonly touched = new Map<string, number>();
  /** The tables of projections in which the search for texts has changed or removed a row, in any state. */
  readonly changedBySearch = new Set<string>();
  /** Those of them that have lost a row, because its key has one of the texts. */
  readonly removedBySearch = new Set<string>();
  /** True if a declared personal field held values of the erased row. */
  hasDeclaredValues = false;
  /** The tables whose rows are meant to stay if they were linked to the erased row. */
  keptTables: readonly string[] = [];
  readonly #remaining = new Map<string, ListedRow>();
  /** The linked rows of `keptTables`, by `rowId`. */
  readonly #linked = new Set<string>();
  readonly #doubts = new Map<string, Map<string, ErasureDoubt>>();

  /** Unchanged rows that contain an erased string, or reference an erased row. */
  get remaining(): readonly ListedRow[] {
    return this.#listed(false);
  }

  /** The rows that are meant to stay, and are not in `remaining`. */
  get kept(): readonly ListedRow[] {
    return this.#listed(true);
  }

  #listed(isLinked: boolean): readonly ListedRow[] {
    const rows = [...this.#remaining].filter(([id]) => this.#linked.has(id) === isLinked);
    return rows.slice(0, LISTED_MAX).map(([, row]) => row);
  }

  get doubts(): readonly ErasureDoubt[] {
    return [...this.#doubts.values()].flatMap((some) => [...some.values()]).sort((a, b) => a.offset - b.offset);
  }

  addRemaining(table: string, key: unknown): void {
    // With `keep`, apply no limit yet: some of these rows may later turn out to belong in `kept`.
    if (this.#remaining.size < LISTED_MAX || this.keptTables.length > 0)
      this.#remaining.set(rowId(table, key), { table, key });
  }

  /** Records that a row has referenced an erased row, or is linked to it in another way. */
  addLink(table: string, key: unknown): void {
    if (this.keptTables.includes(table)) this.#linked.add(rowId(table, key));
  }

  addDoubt(doubt: ErasureDoubt): void {
    const { offset, place, event = '', reason, isReplaced } = doubt;
    const some = getOrInsert(this.#doubts, `${reason} ${isReplaced}`, () => new Map());
    if (some.size < LISTED_MAX) some.set(`${offset} ${place} ${event}`, doubt);
  }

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

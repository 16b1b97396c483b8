// Schemas do not say which tables belong to a projection. But a log has the batches that build a projection, those that
// mark it as missed, and the schemas in which its tables come and go.
import type { Batch, Events, Tables } from 'memoir';
import { catalogChanges, rebuiltBy, sequencesOf } from 'memoir/internal';
import type { LogEntry, ReadableLog } from 'memoir/log';

import { parseSchema } from './schema.js';

/** A process on a shared log may write some batches between the mark of another one and its own rebuild. */
const BATCHES_BEFORE = 1000;

export type BatchAt = (offset: number) => Promise<Batch<Tables, Events>>;

/** A batch that has another schema than the one before it, or records the version of a projection. */
export interface Transition {
  /** 0 for the oldest schema, which is assumed for the states before it, too. */
  readonly offset: number;
  readonly tables: readonly string[];
  /** The tables that the last change of the schema has added or removed. */
  readonly moved: readonly string[];
  /** By projection: whether its tables are up to date in the batch, or have missed it. */
  readonly statuses: ReadonlyMap<string, 'current' | 'missed'>;
  /** The projections that a node has built for this batch. Their tables are in a snapshot, and not in its schema. */
  readonly converted?: readonly string[];
  /** `from` is the first batch that the release has written while it opened the log. */
  readonly build?: { readonly projection: string; readonly from: number; readonly changed: readonly string[] };
}

/** What the entries of a log tell about its projections. */
export class ProjectionHistory {
  readonly transitions: Transition[] = [];
  readonly #tablesBySchema = new Map<string, readonly string[]>();
  #next = 0;
  #openingFrom = 0;

  /** False if some tables are up to date in all states between two offsets, which saves reading the whole log. */
  async mayHaveGaps(log: ReadableLog, tables: readonly string[], from: number, to: number): Promise<boolean> {
    const first = Math.max(log.floor, from - BATCHES_BEFORE);
    const last = Math.min(log.head, Math.max(to, first));
    if (first > last) return false;
    for await (const entry of log.read(first, last)) {
      const defined = this.#tablesIn(entry);
      if (!tables.every((table) => defined.includes(table))) return true;
      if (entry.offset >= from && isOfOpening(entry)) return true;
      if ([...catalogChanges(sequencesOf(entry)).projections.values()].includes('missed')) return true;
    }
    return false;
  }

  /** Reads the entries that it has not read yet. */
  async read(log: ReadableLog, batchAt: BatchAt): Promise<void> {
    const first = Math.max(this.#next, log.floor);
    if (first > log.head) return;
    for await (const entry of log.read(first)) {
      await this.#add(entry, batchAt);
      this.#next = entry.offset + 1;
      if (!isOfOpening(entry)) this.#openingFrom = this.#next;
    }
  }

  async #add(entry: LogEntry, batchAt: BatchAt): Promise<void> {
    const { offset } = entry;
    const tables = this.#tablesIn(entry);
    const { projections: statuses, converted } = catalogChanges(sequencesOf(entry));
    if (this.transitions.length === 0) this.transitions.push({ offset: 0, tables, moved: [], statuses: new Map() });
    const last = this.transitions.at(-1)!;
    if (tables === last.tables && statuses.size + converted.length === 0) return;
    const moved =
      tables === last.tables ? last.moved : [...without(tables, last.tables), ...without(last.tables, tables)];
    const batch = [...statuses.values()].includes('current') ? await batchAt(offset) : undefined;
    const projection = batch && rebuiltBy(batch);
    const transition = { offset, tables, moved, statuses, converted };
    if (projection === undefined) return void this.transitions.push(transition);
    const changed = [...new Set(batch!.changes.map(({ table }) => table))];
    this.transitions.push({ ...transition, build: { projection, from: this.#openingFrom, changed } });
  }

  #tablesIn({ schema: { fingerprint, notes } }: LogEntry): readonly string[] {
    if (!this.#tablesBySchema.has(fingerprint)) {
      const names = parseSchema(notes['memoir.schema']!).tables.map(({ name }) => name);
      this.#tablesBySchema.set(fingerprint, names);
    }
    return this.#tablesBySchema.get(fingerprint)!;
  }
}

function isOfOpening(entry: LogEntry): boolean {
  return entry.offset > 1 && catalogChanges(sequencesOf(entry)).isOfOpening;
}

function without(names: readonly string[], others: readonly string[]): readonly string[] {
  return names.filter((name) => !others.includes(name));
}

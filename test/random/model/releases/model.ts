// The log as the model knows it, and what each release should see of it.
import type { Bound } from './history.js';
import type { BatchFacts, Data } from './migration.js';
import { idOf, Misfit, showStored, type Stored } from './values.js';

export interface Write {
  readonly table: string;
  readonly key: string;
  /** Undefined if the row is deleted. */
  row: Stored | undefined;
}

export interface Emitted {
  readonly type: string;
  readonly stream: string;
  data: Stored;
}

export interface Batch extends BatchFacts {
  writes: Write[];
  readonly events: readonly Emitted[];
}

export const tablesOf = (root: Bound) => root.fields.filter(({ definition }) => definition.kind === 'table');
export const eventTypesOf = (root: Bound) => root.fields.filter(({ definition }) => definition.kind === 'event');
export const typeOf = (root: Bound, event: Emitted) =>
  eventTypesOf(root).find(({ identity }) => identity.ids.includes(event.type));

export const KEYS = ['k1', 'k2', 'k3'];
export const STREAMS = ['s1', 's2'];

export class Model {
  /** The batch at offset 1 comes first. */
  readonly batches: Batch[] = [];
  /** The highest version of each table and event type among the releases that have written or saved a snapshot. */
  readonly #versions = new Map<string, number>();

  get head(): number {
    return this.batches.length;
  }

  noteWriter(root: Bound): void {
    for (const owner of root.fields)
      this.#versions.set(idOf(owner), Math.max(owner.version, this.#versions.get(idOf(owner)) ?? 1));
  }

  writesOf(table: Bound, offset = this.head): Write[] {
    return this.batches.slice(0, offset).flatMap(({ writes }) => writes.filter((one) => one.table === idOf(table)));
  }

  stored(table: Bound, key: string, offset = this.head): Stored | undefined {
    return this.writesOf(table, offset).findLast((write) => write.key === key)?.row;
  }

  row(table: Bound, key: string, offset = this.head): Data | undefined {
    const stored = this.stored(table, key, offset);
    return stored && showStored(table, stored);
  }

  rows(table: Bound, offset = this.head): Data[] {
    return KEYS.map((key) => this.row(table, key, offset)).filter((row) => row !== undefined);
  }

  /** All events of a stream, including those of types that a release does not define. */
  stream(name: string) {
    const all = this.batches.flatMap((batch, i) => batch.events.map((event) => ({ event, batch, offset: i + 1 })));
    return all.filter(({ event }) => event.stream === name).map((one, i) => ({ ...one, position: i + 1 }));
  }

  /** The events of a stream that a release defines, in all batches or in one. */
  events(root: Bound, stream: string, onlyAt?: number) {
    return this.stream(stream).flatMap(({ event, batch, offset, position }) => {
      const type = typeOf(root, event);
      if (type === undefined || offset !== (onlyAt ?? offset)) return [];
      return { type: type.definition.name, data: showStored(type, event.data, batch), position };
    });
  }

  /** Why the rules allow the store to refuse a release, to stop it, or to fail its reads of the past. */
  reasonToRefuse(root: Bound): string | undefined {
    if (root.fields.some((owner) => owner.version < (this.#versions.get(idOf(owner)) ?? 1))) return 'a newer version';
    try {
      for (const table of tablesOf(root)) for (const { row } of this.writesOf(table)) if (row) showStored(table, row);
      for (const stream of STREAMS) this.events(root, stream);
      return undefined;
    } catch (error) {
      if (error instanceof Misfit) return 'a value that does not fit';
      throw error;
    }
  }
}

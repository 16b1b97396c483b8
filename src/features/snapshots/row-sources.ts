import type { Row } from '../../codecs/definitions/index-definition.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { rowsOf } from '../../engine/tables/copy-rows.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { SnapshotSink } from '../../log/format/snapshot-decoder.js';

export interface EncodedState {
  readonly offset: number;
  /** Passes the content to `sink` step by step, with rows converted to the current tables. */
  decode(current: CurrentSchema, sink: SnapshotSink): Generator<undefined>;
}

/** @param isMigrated true if the key may have changed since the row was saved */
export type PutRow = (table: string, row: Row, isMigrated: boolean) => void;

/** Passes the rows of a state to `put`, and yields after each step. */
export type RowSource = (put: PutRow) => Iterable<undefined>;

/** Rows per step. */
const COPIED_ROWS = 64;

/** The rows that an encoded state has in the current tables. */
export function decodedRows(state: EncodedState, current: CurrentSchema): RowSource {
  return (put) =>
    state.decode(current, {
      wants: ({ table }) => table !== undefined,
      state: () => undefined,
      row: (row, { table, isMigrated }) => put(table!, row, isMigrated),
      rememberedId: () => undefined,
    });
}

/** The rows of some tables at a version, which must stay pinned. */
export function rowsInMemory(tables: Engine['tables'], version: number, names: readonly string[]): RowSource {
  return function* (put) {
    let count = 0;
    for (const name of names) {
      const table = tables.get(name);
      // A table that was added later had no rows.
      if (table === undefined) continue;
      for (const row of rowsOf(table, version)) {
        put(name, row, false);
        if (++count % COPIED_ROWS === 0) yield;
      }
    }
  };
}

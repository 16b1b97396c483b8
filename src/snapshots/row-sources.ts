import type { Row } from '../codecs/definitions/index-definition.js';
import type { CurrentSchema } from '../codecs/evolution/current-schema.js';
import type { SnapshotSink } from '../log/format/snapshot-decoder.js';

export interface EncodedState {
  readonly offset: number;
  /** Passes the content to `sink` step by step, with rows converted to the current tables. */
  decode(current: CurrentSchema, sink: SnapshotSink): Generator<undefined>;
}

/** @param isMigrated true if the key may have changed since the row was saved */
export type PutRow = (table: string, row: Row, isMigrated: boolean) => void;

/** Passes the rows of a state to `put`, and yields after each step. */
export type RowSource = (put: PutRow) => Iterable<undefined>;

/** The rows that an encoded state has in the current tables, or in some of them. */
export function decodedRows(
  state: EncodedState,
  current: CurrentSchema,
  isWanted = (_table: string) => true,
): RowSource {
  return (put) =>
    state.decode(current, {
      wants: ({ table }) => table !== undefined && isWanted(table),
      state: () => undefined,
      row: (row, { table, isMigrated }) => put(table!, row, isMigrated),
      rememberedId: () => undefined,
    });
}

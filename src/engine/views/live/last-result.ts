import { isKeyPart } from '../../../codecs/keys/key.js';
import { copyGraph } from '../../../codecs/values/copy-graph.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import type { Engine } from '../../tables/engine.js';
import type { TableState } from '../../tables/table-state.js';
import type { Read } from '../read-set.js';

/** What a query has read. */
export interface ResultSource {
  readonly tables: Engine['tables'];
  readonly reads: readonly Read[];
}

/** A copy of a live query's last emitted result, kept because the subscriber may mutate the original. */
export class LastResult {
  /** Shares stored rows with the result, so that it is cheap to make and to compare. */
  readonly copy: unknown;
  readonly #emitted: unknown;

  constructor(value: unknown, source: ResultSource, before: LastResult | undefined) {
    this.#emitted = value;
    this.copy = copyGraph(value, { has: storedRowTest(source), earlier: before?.copy });
  }

  /** The emitted value itself if it is unchanged, for comparisons that rely on the identity of objects. */
  get original(): unknown {
    return equalPlain(this.copy, this.#emitted) ? this.#emitted : copyGraph(this.copy);
  }
}

function storedRowTest(source: ResultSource): (value: object) => boolean {
  let read: readonly TableState[] | undefined;
  return (value) => {
    read ??= tablesRead(source);
    for (const table of read) if (isRowOf(table, value as Readonly<Record<string, unknown>>)) return true;
    return false;
  };
}

function tablesRead({ tables, reads }: ResultSource): readonly TableState[] {
  const read: TableState[] = [];
  for (const { index } of reads) {
    const table = tables.get(index.place.table)!;
    if (!read.includes(table)) read.push(table);
  }
  return read;
}

function isRowOf(table: TableState, value: Readonly<Record<string, unknown>>): boolean {
  const { primaryKey, bare } = table.definition;
  const first = value[primaryKey[0]!];
  if (bare && typeof first === 'string') return table.rowByString(first, Infinity) === value;
  const key = primaryKey.map((field) => value[field]);
  return key.every(isKeyPart) && table.rowByKey(key) === value;
}

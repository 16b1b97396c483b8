import { show } from '../../platform/errors.js';
import { tupleOf, type AnyBatch, type AnyChange } from '../../log/batch.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import { ConflictCheck } from '../../engine/views/live/conflict-check.js';
import type { ReadSet } from '../../engine/views/read-set.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { ChangedKeys } from '../../txn/changed-keys.js';
import type { Committer } from '../../txn/commit/committer.js';
import type { ReadConflict } from './read-conflict.js';
import type { StreamReads } from './stream-reads.js';

export interface ReadCheckParts {
  readonly engine: Engine;
  readonly committer: Committer;
  readonly changedKeys: ChangedKeys;
  readonly reads: ReadSet;
  readonly streams: StreamReads;
  /** The offset of the state that was read. */
  readonly offset: number;
  /** How often pending batches had been reverted. */
  readonly reverts: number;
  /** All indexes at that time. */
  readonly indexes: readonly TableIndex[];
}

const REVERTED: ReadConflict = { what: 'a batch that was not in the log yet was reverted', fields: {} };

/** The indexes of all tables. */
export function indexesOf(engine: Engine): readonly TableIndex[] {
  const all: TableIndex[] = [];
  for (const { indexes } of engine.tables.values()) for (const index of indexes) all.push(index);
  return all;
}

/** Compares what a transaction has read with the batches since. */
export class ReadCheck {
  readonly #parts: ReadCheckParts;
  #checked: number;
  #ranges: ConflictCheck | undefined;

  constructor(parts: ReadCheckParts) {
    this.#parts = parts;
    this.#checked = parts.offset;
  }

  /** True if every batch has been compared, those that wait for the log included. */
  get isDone(): boolean {
    return this.#checked === this.#parts.committer.head;
  }

  /** Compares the next batch that may conflict. */
  step(): ReadConflict | undefined {
    const { committer, reads, changedKeys } = this.#parts;
    this.#ranges ??= new ConflictCheck(reads.reads());
    this.#checked = changedKeys.skip(this.#checked, this.#ranges.reads);
    if (this.isDone) return undefined;
    const batch = committer.find(++this.#checked);
    if (batch === undefined) return REVERTED;
    const change = this.#ranges.firstConflict(batch);
    return change && changed(change, batch);
  }

  /** Checks for reverts, schema changes and stream conflicts. Call when `isDone`, right before the commit. */
  last(): ReadConflict | undefined {
    const { engine, committer, reverts, indexes, streams } = this.#parts;
    if (committer.reverts !== reverts) return REVERTED;
    const now = indexesOf(engine);
    if (now.length !== indexes.length || now.some((index, i) => index !== indexes[i]))
      return { what: 'a table or an index was added or dropped', fields: {} };
    return streams.conflict();
  }
}

function changed({ table, key, kind }: AnyChange, { offset }: AnyBatch): ReadConflict {
  return {
    what: `batch ${offset} changed ${table} ${show(key)} (${kind})`,
    fields: { table, key: tupleOf(key), offset },
  };
}

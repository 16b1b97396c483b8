import type { Events, NoEvents } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import { declaredConstraints } from '../codecs/definitions/table.js';
import { MemoryLog } from '../log/memory/memory-log.js';
import type { Position } from '../log/position.js';
import { invalidDefinition as invalid, show } from '../platform/errors.js';
import { Engine } from '../engine/tables/engine.js';
import { MemoryCommitter } from '../txn/commit/committer.js';
import { StoreMetadata } from '../txn/metadata/store-metadata.js';
import { NO_OPTIONS, type AnyBody, type AnyTransactOptions } from '../txn/transaction-runner.js';
import type { Appended, Body, DryRun } from '../txn/transaction-types.js';
import { ClockCheck } from './clock-check.js';
import { CoreReader } from './core-reader.js';
import { limitHistory } from './history-limit.js';
import { memoryPast } from './past-reads.js';
import type { CoreOptions } from './store-options.js';
import { createStoreParts, type StoreParts, type StorePartsInit } from './store-parts.js';
import {
  checkOptionNames,
  CORE_OPTIONS,
  coreSettings,
  refuseLog,
  tableDefinitions,
  withWholeLog,
  type StoreSettings,
} from './store-settings.js';
import type { CoreStore } from './store-types.js';
import { compact, dryRun, together } from './writes.js';

/** Options of `createStore` of `memoir/core`. */
export interface CoreStoreOptions<S extends Tables> extends CoreOptions<S> {
  /**
   * `'external'` accepts tables that declare `references`, `expires` or `limits`, without enforcing them. Use it when
   * another store enforces them, such as the server whose rows this store mirrors. Default: such tables are refused.
   */
  readonly constraints?: 'external';
}

const FULL_STORE = "import `createStore` from 'memoir'";

/**
 * Creates a store in memory with tables, indexes, transactions, history, change streams and live queries.
 *
 * This store supports queries, but has no events, projections, undo, snapshots or stored logs. The same tables and
 * queries work with both `memoir` and `memoir/core`.
 *
 * @returns the store, empty and at offset 0
 * @throws `DefinitionInvalid`, also for an option or a table that needs `createStore` of `memoir`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir/core';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 * store.live((db) => db.tasks.size).subscribe((size) => console.log(size)); // 0, then 1
 * store.transact((tx) => tx.tasks.insert({ id: 't1' }));
 * ```
 */
export function createStore<const S extends Tables>(options: CoreStoreOptions<S>): CoreStore<S> {
  refuseLog(options);
  checkOptionNames(options, [...CORE_OPTIONS, 'constraints'], `; for the options of the full store, ${FULL_STORE}`);
  const core = withWholeLog(coreSettings(options), options.keep);
  const settings = { ...core, definitions: tableDefinitions(options.tables) };
  checkConstraints(settings.definitions, options.constraints);
  const log = new MemoryLog(settings.lineage, { head: 0, lastAt: -Infinity });
  const init: StorePartsInit = {
    settings,
    engine: new Engine(settings.definitions, settings.filterRows),
    log,
    metadata: new StoreMetadata(settings.idWindow),
    past: memoryPast(() => parts),
    logKind: {},
    createCommitter: (feed, retention) => new MemoryCommitter(log, feed, retention),
  };
  const parts = createStoreParts(init, (created) => {
    created.feed.add(new ClockCheck(created));
    limitHistory(created);
    return created;
  });
  return new CoreMemoryStore<S>(parts);
}

function checkConstraints(definitions: StoreSettings['definitions'], given: unknown): void {
  if (given === 'external') return;
  if (given !== undefined) throw invalid('constraints', `must be 'external' or left out, got ${show(given)}`);
  for (const [name, definition] of definitions) {
    const [option] = declaredConstraints(definition);
    if (option === undefined) continue;
    const advice = `${FULL_STORE}, or pass { constraints: 'external' } if another store enforces it`;
    throw invalid(`tables.${name}.${option}`, `is not enforced by memoir/core: ${advice}`);
  }
}

class CoreMemoryStore<S extends Tables, E extends Events = NoEvents>
  extends CoreReader<S, E>
  implements CoreStore<S, E>
{
  readonly #parts: StoreParts;

  constructor(parts: StoreParts) {
    super(parts);
    this.#parts = parts;
  }

  transact<A>(body: Body<S, A, E>, options: AnyTransactOptions = NO_OPTIONS): Appended<S, A, E> {
    this.#parts.streams.checkOpen();
    return this.#parts.transactions.run(body as unknown as AnyBody, options) as Appended<S, A, E>;
  }

  with<A>(body: Body<S, A, E>, options: AnyTransactOptions = NO_OPTIONS): DryRun<S, A, E> {
    return dryRun(this.#parts, body as unknown as AnyBody, options) as DryRun<S, A, E>;
  }

  together<A>(work: () => A): A {
    return together(this.#parts, work);
  }

  compact(before: number | Position): void {
    compact(this.#parts, before);
  }

  close(): void {
    this.#parts.streams.close();
    this.#parts.log.close();
  }
}

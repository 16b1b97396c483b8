import { copyGraph } from '../../codecs/values/copy-graph.js';
import { checkTableName } from '../../codecs/definitions/check-table-name.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { definitionOf, type TableDefinition } from '../../codecs/definitions/table.js';
import type { RowOf, Tables } from '../../codecs/definitions/table-types.js';
import { currentSchema, type Migrate } from '../../codecs/evolution/current-schema.js';
import { allFieldNodes, FieldNode } from '../../codecs/schema-history/field-node.js';
import { isObject } from '../../codecs/values/codec.js';
import { invalidDefinition as invalid, refuseUnknownOptions, show } from '../../platform/errors.js';
import { OwnDefinitions } from '../../platform/runtime/own-definitions.js';
import type { ViewFacade } from '../../engine/views/view.js';
import type { View } from '../../engine/views/view-types.js';
import type { PublicTransaction } from '../../txn/transaction.js';
import type { Transaction } from '../../txn/transaction-types.js';

/** The definition of an upgrade, returned by `upgrade`. */
export interface Upgrade<F extends Tables = Tables, T extends Tables = Tables> {
  readonly name: string;
  readonly from: F;
  readonly to: T;
}

/** Divides an upgrade into several transactions. */
export interface UpgradePortions<N extends string> {
  /** The old table whose rows are divided, in the order of their primary keys. */
  readonly of: N;
  /** The number of rows for each transaction. Default: 1,000. */
  readonly rows?: number;
}

/** Options of `upgrade`. */
export interface UpgradeOptions<F extends Tables, T extends Tables, N extends keyof F & string> {
  /**
   * The name of the upgrade, unique in the store. The log records completed upgrades by name, so a renamed upgrade runs
   * again.
   */
  readonly name: string;
  /** The tables to read, by their old names and with their old definitions. */
  readonly from: F;
  /** The tables to write: those of the store, or some of them. */
  readonly to: T;
  /** The `migrate` option of the release that had the old definitions, if it used one. */
  readonly migrate?: Migrate<F>;
  /**
   * For large tables: calls `run` once per portion of rows, each in its own transaction. Default: one transaction.
   * After a crash, the next process continues after the last portion. If an older release has written in between, the
   * upgrade starts again, so write with `put` where that can happen.
   */
  readonly portions?: UpgradePortions<N>;
  /**
   * Moves the data. If the pending upgrades need several transactions, the store first tries them in a dry run, so this
   * function can be called twice for the same rows.
   *
   * @param old a view of the state before any of the pending upgrades ran, under the old definitions
   * @param tx the transaction, with the tables of the store
   * @param rows the rows of this portion; empty without `portions`
   */
  readonly run: (old: View<F>, tx: Transaction<T>, rows: readonly RowOf<F[N]>[]) => void | undefined;
}

/** The checked definition of an upgrade. */
export interface UpgradeDefinition {
  readonly name: string;
  readonly from: ReadonlyMap<string, TableDefinition>;
  /** The tables and fields of `from` that `run` may read, such as `users` and `users.address.zip`. */
  readonly reads: readonly string[];
  readonly to: Tables;
  readonly migrate: unknown;
  readonly portions: Required<UpgradePortions<string>> | undefined;
  readonly run: (old: ViewFacade, tx: PublicTransaction, rows: readonly Row[]) => unknown;
}

const definitions = new OwnDefinitions<UpgradeDefinition>('upgrade');

const OPTIONS = ['name', 'from', 'to', 'migrate', 'portions', 'run'];
const PORTION_ROWS = 1000;

/**
 * Defines an upgrade: a function that moves data between tables when a new release first opens the data of an older
 * one. Pass it to `createStore`, `openStore` or `openNode` in `upgrades`.
 *
 * Its batches have the `meta` `{ upgrade: name }`. A new store records all upgrades as done. A store in memory runs
 * them on its `snapshot`. Read-only stores and `restore` refuse data that still need one, and `createFsm` refuses the
 * option `upgrades`. In a cluster of `openNode`, the leader runs the upgrades. A unique index on a field that the
 * upgrade fills must be `sparse`.
 *
 * `old` does not show what earlier upgrades in the list have written, but `tx` does.
 *
 * - The current definitions must be able to read the old rows, so give new fields a `default` or make them optional.
 * - If an upgrade throws, `openStore` rejects, and the previous release can continue.
 * - After a rollback, the older release opens the log, but cannot write to the tables in `from`. Rows in those tables
 *   still expire, and can be erased.
 * - An older release that differs from the newer release only in the upgrade can write to those tables, because that is
 *   also how a finished upgrade is removed. The newer release then fails to open with `RowsNotUpgraded`, until you add
 *   an upgrade with a new name that reads the table.
 * - The past does not change: in earlier states, the new tables are empty, and new fields have their defaults. If a
 *   table has lost fields of `from`, such a read warns with `TableSplit`, as long as the store lists the upgrade.
 * - An upgrade always writes the current tables, even when it runs late on an old backup. If a later step changes a
 *   unit, change the upgrade, too.
 * - `run` must have no side effects outside the store.
 *
 * @param options the name, the old and the present tables, and the function; see {@link UpgradeOptions}
 * @returns the definition
 * @throws `DefinitionInvalid` with the path of the invalid option
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, readSnapshot, table, upgrade } from 'memoir';
 *
 * const oldCustomers = table(t.strict({ id: t.string, street: t.string }), { primaryKey: 'id' });
 * const older = createStore({ tables: { customers: oldCustomers } });
 * older.transact((tx) => tx.customers.insert({ id: 'ada', street: 'Mill Lane' }));
 * const snapshot = await readSnapshot(await older.snapshot().toBytes());
 *
 * const tables = {
 *   customers: table(t.strict({ id: t.string }), { primaryKey: 'id' }),
 *   addresses: table(t.strict({ customer: t.string, street: t.string }), { primaryKey: 'customer' }),
 * };
 * const moveStreets = upgrade({
 *   name: 'move streets',
 *   from: { customers: oldCustomers },
 *   to: tables,
 *   run(old, tx) {
 *     for (const { id, street } of old.customers.scan()) tx.addresses.insert({ customer: id, street });
 *   },
 * });
 * const store = createStore({ tables, snapshot, upgrades: [moveStreets] });
 * console.log(store.now().addresses.get('ada')); // { customer: 'ada', street: 'Mill Lane' }
 * ```
 */
export function upgrade<const F extends Tables, const T extends Tables, const N extends keyof F & string = never>(
  options: UpgradeOptions<F, T, N>,
): Upgrade<F, T> {
  if (!isObject(options)) throw invalid('options', 'upgrade() needs { name, from, to, run }');
  refuseUnknownOptions('', options, OPTIONS, `is not an option of upgrade, which has ${OPTIONS.join(', ')}`);
  const { name, from, to, migrate, run } = options;
  if (typeof name !== 'string' || name === '' || !name.isWellFormed())
    throw invalid('name', `must be a well-formed, non-empty string, got ${show(name)}`);
  if (typeof run !== 'function') throw invalid('run', `must be a function, got ${show(run)}`);
  const old = tablesOf('from', from);
  tablesOf('to', to);
  currentSchema({ definitions: old, migrate });
  const portions = portionsOf(options.portions, old);
  const definition = Object.freeze({ name, from: Object.freeze({ ...from }), to: Object.freeze({ ...to }) });
  const call = run as unknown as UpgradeDefinition['run'];
  const reads = [...old].flatMap(([table, { shape }]) =>
    allFieldNodes(FieldNode.ofRow(shape)).map(({ path }) => table + path),
  );
  definitions.set(definition, {
    name,
    from: old,
    reads,
    to: definition.to,
    migrate: copyGraph(migrate),
    portions,
    run: call,
  });
  return definition;
}

/** Checks the upgrades of a store with these tables. @throws `DefinitionInvalid` */
export function upgradesOf(given: unknown, tables: Tables): readonly UpgradeDefinition[] {
  if (!Array.isArray(given)) throw invalid('upgrades', `must be a list such as [upgrade({ … })], got ${show(given)}`);
  const upgrades = given.map((one: unknown, i) => {
    const definition = isObject(one) ? definitions.get(one) : undefined;
    if (definition === undefined) throw invalid(`upgrades.${i}`, `must be made by upgrade({ … }), got ${show(one)}`);
    const strange = Object.keys(definition.to).find((name) => definition.to[name] !== tables[name]);
    if (strange !== undefined)
      throw invalid(`upgrades.${i}.to.${strange}`, 'must be the table that the store has under this name');
    return definition;
  });
  const repeated = upgrades.find(({ name }, i) => upgrades.findIndex((one) => one.name === name) < i);
  if (repeated !== undefined)
    throw invalid('upgrades', `two have the name ${show(repeated.name)}: rename the newer one`);
  return upgrades;
}

function tablesOf(path: string, tables: unknown): ReadonlyMap<string, TableDefinition> {
  if (!isObject(tables) || Object.keys(tables).length === 0)
    throw invalid(path, `must be an object with tables by name, got ${show(tables)}`);
  return new Map(
    Object.entries(tables as Tables).map(([name, table]) => {
      checkTableName(name);
      return [name, definitionOf(name, table, `${path}.${name}`)];
    }),
  );
}

function portionsOf(given: unknown, from: ReadonlyMap<string, unknown>): UpgradeDefinition['portions'] {
  if (given === undefined) return undefined;
  if (!isObject(given)) throw invalid('portions', `must be such as { of: 'customers' }, got ${show(given)}`);
  const { of, rows = PORTION_ROWS } = given as Partial<UpgradePortions<string>>;
  refuseUnknownOptions('portions.', given, ['of', 'rows']);
  if (of === undefined || !from.has(of))
    throw invalid('portions.of', `must be one of ${[...from.keys()].join(', ')}, got ${show(of)}`);
  if (!Number.isSafeInteger(rows) || rows < 1)
    throw invalid('portions.rows', `must be a whole number from 1, got ${show(rows)}`);
  return { of, rows };
}

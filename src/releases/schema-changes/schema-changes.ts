import { PRIMARY } from '../../codecs/definitions/check-index.js';
import { checkTableName } from '../../codecs/definitions/check-table-name.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Table } from '../../codecs/definitions/table-types.js';
import { compileAddedIndex } from '../../codecs/definitions/table.js';
import { withGeneratedWrites } from '../../codecs/definitions/generated-writes.js';
import type { Abort } from '../../platform/async/abort.js';
import { checkOptions, invalidDefinition, MemoirError, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { createIndex } from '../../engine/tables/create-index.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { checkExpiringTables, expiringNames } from '../../constraints/expiry/check-expiring-tables.js';
import { checkStoredTime } from '../../constraints/expiry/check-stored-times.js';
import type { ExpiryParts } from '../../constraints/expiry/expiry-feature.js';
import { expiryIndexName, withExpiryIndex } from '../../constraints/expiry/expiry-index.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import type { QuotaParts } from '../../constraints/quotas/quotas-feature.js';
import { withMeasuredRows } from '../../constraints/quotas/quotas.js';
import { checkAddedRows } from '../../constraints/references/check-added-rows.js';
import { enforceReferences, type ReferenceParts } from '../../constraints/references/references-feature.js';
import { IndexBuild } from './index-build.js';
import { IndexChanges } from './index-changes.js';

export type SchemaChangesParts = ProjectionParts & ReferenceParts & QuotaParts & ExpiryParts;

/** Options of `addIndex`. */
export interface AddIndexOptions {
  /** How long the build may run before it yields to the event loop, in ms. Default: 8. */
  readonly budgetMs?: number;
  /** Aborts the build: `addIndex` rejects with `WaitAborted` and leaves the store unchanged. */
  readonly signal?: Abort;
}

/**
 * Changes the schema of a store while it is in use. Definitions are local to a store and not in its log: a new table or
 * index has no history, and a dropped index is removed from history, too.
 */
export class SchemaChanges {
  readonly #parts: SchemaChangesParts;

  constructor(parts: SchemaChangesParts) {
    this.#parts = parts;
  }

  /** Builds an index in time slices. Views can read it from the head at which it is complete. */
  async addIndex(table: string, name: string, spec: unknown, options: AddIndexOptions): Promise<void> {
    checkOptions('addIndex', options, ['budgetMs', 'signal']);
    const { budgetMs = 8, signal } = options;
    if (typeof budgetMs !== 'number' || !(budgetMs > 0)) {
      throw new MemoirError(
        'OptionInvalid',
        `budgetMs must be a number of milliseconds above 0, got ${show(budgetMs)}`,
      );
    }
    this.#checkCallable();
    const { committer } = this.#parts;
    const state = this.#tableNamed(table);
    const plan = compileAddedIndex(state.definition, name, spec);
    const changes = IndexChanges.of(state.registry);
    const build = new IndexBuild(createIndex(state, plan), state, committer.version);
    changes.addBuild(build);
    let done = false;
    try {
      while (!done) {
        await platform.pause();
        this.#parts.streams.checkOpen();
        // Stop if the signal has aborted, or a restore has replaced the table. Both give the same error.
        if (signal?.aborted === true || this.#parts.engine.tables.get(table) !== state) throw aborted(table, name);
        done = this.#slice(build, budgetMs);
      }
    } finally {
      if (!done) changes.removeBuild(build);
    }
    // The index contains the rows of pending batches, so only views that include these batches can read it.
    changes.publish(build, { offset: committer.head, version: committer.version });
    try {
      await committer.waitForPending(false);
    } catch (error) {
      const current = this.#parts.engine.tables.get(table);
      // The pending batches failed because of a restore, and the restored table has this index.
      if (current !== state && current?.registry.all.some((index) => index.plan === plan) === true) return;
      changes.discard(build.index);
      this.#parts.liveQueries.onIndexDropped(build.index);
      throw error;
    }
  }

  /** Drops an index and reruns the live queries that read it. */
  dropIndex(table: string, name: string): void {
    this.#checkCallable();
    const { registry, definition } = this.#tableNamed(table);
    const index = registry.find(name, Infinity);
    if (index.plan.name === PRIMARY) {
      throw invalidDefinition(`indexes.${PRIMARY}`, `the primary key of table ${table} cannot be dropped`);
    }
    const user = this.#parts.settings.references.from(table).find((reference) => reference.index === name);
    if (user !== undefined) {
      const advice = `keep it, or define the table with another index that begins with ${user.fields.join(', ')}`;
      throw invalidDefinition(`indexes.${name}`, `the reference ${user.name} of ${table} needs this index: ${advice}`);
    }
    if (definition.expires !== undefined && name === expiryIndexName(definition.expires))
      throw invalidDefinition(`indexes.${name}`, `\`expires\` of the table ${table} needs this index`);
    const projection = this.#parts.projector?.readerOf(table, index.plan);
    if (projection !== undefined) {
      const advice = 'keep it, or first rebuild the projection with folds and `indexes` that do without it';
      throw invalidDefinition(`indexes.${name}`, `the projection ${projection} needs this index: ${advice}`);
    }
    IndexChanges.of(registry).drop(index);
    this.#parts.liveQueries.onIndexDropped(index);
  }

  /** Adds an empty table. @param rows the rows that it will get, whose references and expiry times are checked */
  addTable(name: string, table: Table, rows: readonly Row[]): void {
    this.#checkCallable();
    const { engine, settings, quotas, expirer, onTableAdded } = this.#parts;
    const { linker, limits, onError } = settings;
    checkTableName(name);
    if (engine.tables.has(name))
      throw invalidDefinition(`tables.${name}`, 'the store already has this table: choose another name');
    const linked = linker.link(name, table);
    const definition = withMeasuredRows(withExpiryIndex(name, withGeneratedWrites(linked.definition)), limits);
    const added = new Map([[name, definition]]);
    const expiring = [...expiringNames(definitionsOf(engine)), ...expiringNames(added)];
    checkExpiringTables(expiring, [...linker.references.all, ...linked.references]);
    checkAddedRows(engine, name, { ...linked, definition }, rows, onError);
    for (const row of rows) checkStoredTime(name, definition, row, this.#parts.log.lastAt);
    linker.addTable(name, table, linked);
    engine.addTable(name, definition);
    enforceReferences(this.#parts);
    quotas.add(name, definition.limits);
    expirer.enforce(added);
    onTableAdded(name);
  }

  #checkCallable(): void {
    this.#parts.liveQueries.refuseUntrackedRead();
    this.#parts.streams.checkOpen();
    this.#parts.transactions.checkNotNested();
  }

  /** Builds for one time slice. Forbids transactions meanwhile, so that index callbacks cannot write to the store. */
  #slice(build: IndexBuild, budgetMs: number): boolean {
    const { transactions } = this.#parts;
    const { elapsed } = platform;
    const end = elapsed() + budgetMs;
    return transactions.forbidDuring(() => build.advance(() => elapsed() >= end));
  }

  #tableNamed(name: string): TableState {
    const table = this.#parts.engine.tables.get(name);
    if (table === undefined) throw new MemoirError('OptionInvalid', `the store has no table ${show(name)}`);
    return table;
  }
}

function aborted(table: string, index: string): MemoirError {
  return new MemoirError('WaitAborted', `the build of index ${table}.${index} was aborted: nothing has changed`, {
    table,
    index,
  });
}

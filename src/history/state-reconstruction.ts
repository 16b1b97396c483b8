import { canReadTable } from '../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../codecs/evolution/schema-mapping.js';
import { readableAt, type IndexRegistry } from '../engine/indexes/index-registry.js';
import type { TableIndex } from '../engine/indexes/table-index.js';
import type { HistorySettings } from '../engine/history/retention.js';
import { definitionsOf } from '../engine/tables/engine-definitions.js';
import { Engine } from '../engine/tables/engine.js';
import type { PinnedState } from '../engine/views/view.js';
import type { Feed, Listener } from '../log/memory/feed.js';
import type { Steps } from '../platform/async/steps.js';
import { MemoirError } from '../platform/errors.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import { checkReplayed } from '../projections/past/refusals.js';
import type { OpenSnapshot } from '../projections/projections-feature.js';
import { checkEngine } from '../engine/consistency/check-engine.js';
import { decodedRows } from '../snapshots/row-sources.js';
import { LoadedState } from '../snapshots/snapshot-loader.js';
import { Checkpoint, Checkpoints, type CheckpointParts } from './checkpoints.js';
import type { PastTable } from './loader/past-table.js';
import { sharedKeyError } from './loader/shared-keys.js';
import { paced, type StateSourceParts } from './loader/state-sources.js';
import { TableCache } from './loader/table-cache.js';
import { TableLoader } from './loader/table-loader.js';
import { FoldCache } from './recomputed/fold-cache.js';

export interface StateReconstructionParts extends CheckpointParts, StateSourceParts {
  readonly feed: Feed;
  readonly history: HistorySettings;
}

/**
 * Holds a store's checkpoints and caches of the past, and makes whole states from the tables of a `TableLoader`. Such
 * a state pins nothing in the store and needs no release, so its view can stay open for any time.
 */
export class StateReconstruction implements Listener {
  readonly checkpoints: Checkpoints;
  /** Past states of recorded tables. */
  readonly tables: TableCache;
  /** Past states of recomputed projections. */
  readonly folds: FoldCache;
  readonly parts: StateReconstructionParts;
  #isBusy = false;
  /** Unsubscribes from the feed. Set while whole states are cached. */
  #unsubscribe: (() => void) | undefined;

  constructor(parts: StateReconstructionParts) {
    this.parts = parts;
    this.checkpoints = new Checkpoints(parts);
    this.tables = new TableCache(parts);
    this.folds = new FoldCache(parts.retained);
    parts.feed.add({ end: () => this.folds.clear() });
    // Without a limit of `history.batches`, all states stay in memory and checkpoints are not needed.
    if (parts.history.batches !== Infinity) parts.feed.add(this.checkpoints);
  }

  /** The state at an offset; the log must have the next batch. */
  *rebuild(offset: number, pacer: Pacer): Steps<PinnedState> {
    const { engine, retained, feed } = this.parts;
    const stamp = retained.stamp();
    if (retained.archive !== undefined) yield* retained.archive.inspectState(offset, pacer);
    const current = new Map(engine.tables);
    const indexes = [...current.values()].flatMap(({ registry }) => readableAt(registry, offset));
    const cached = this.tables.stateAt(offset, indexes);
    if (cached !== undefined) return cached;
    const tables = yield* this.#loadAll(offset, pacer, true);
    const state = stateOf(tables, offset);
    for (const table of tables) {
      table.show(state.version);
      delegate(table.own.registry, current.get(table.name)!.registry, indexes);
    }
    this.tables.add(tables, stamp, { state, indexes });
    this.#unsubscribe ??= feed.add(this);
    return state;
  }

  /** Like `rebuild`, but bypasses the cache. It starts from the nearest state, and the caller may write the engine. */
  *rebuildUnshared(offset: number, pacer: Pacer): Steps<{ readonly pinned: PinnedState; readonly engine: Engine }> {
    const { archive } = this.parts.retained;
    if (archive !== undefined) yield* archive.inspectState(offset, pacer);
    const tables = yield* this.#loadAll(offset, pacer, false);
    const pinned = stateOf(tables, offset);
    const engine = new Engine(new Map(), this.parts.engine.filterRows);
    for (const table of tables) engine.takeTable(table.engine, table.name);
    engine.trim(engine.version, Infinity);
    return { pinned, engine };
  }

  /** Opens a snapshot beside the log, for a build that starts there. @throws `Damaged`, `SchemaIncompatible` */
  *openSnapshot(offset: number, pacer: Pacer): Steps<OpenSnapshot> {
    const { parts } = this;
    const snapshot = new Checkpoint(offset, yield* parts.retained.archive!.snapshot(offset, pacer), parts.codec);
    const current = parts.schema(definitionsOf(parts.engine));
    const mapping = SchemaMapping.of(snapshot.schema, current);
    // Another release than the writer of that state may have saved the snapshot, without some values of projections.
    const isLossy = yield* parts.projectionPast.replays.isLossy(mapping, offset, pacer);
    const options = { current, guards: parts.guards, stateHash: false, allowsDuplicates: true };
    return {
      isLossy,
      canRead: (table) => canReadTable(mapping, table),
      load: (engine, tables) => {
        const rows = decodedRows(snapshot, current, (table) => tables.has(table));
        return paced(LoadedState.ofRows(rows, engine, options), pacer);
      },
    };
  }

  /** @throws `NestedTransaction` if a callback of a table definition starts a load within a synchronous one */
  *#loadAll(offset: number, pacer: Pacer, usesCache: boolean): Steps<readonly PastTable[]> {
    const { retention } = this.parts;
    if (this.#isBusy) throw new MemoirError('NestedTransaction', 'a table callback used asOf; it may only use its row');
    // Overlapping readers would keep a state before `oldestKept` pinned for ever. Forks and erasures need the nearest.
    const oldest = usesCache ? retention.oldestKept : retention.oldestInMemory;
    // The pin is exempt from the limit on history, because it ends with the load and must not make writes fail.
    const base = retention.pinState(Math.max(offset, oldest), 'the rebuild of a past state', true);
    this.#isBusy = pacer.isSync;
    try {
      return yield* new TableLoader(this, offset, base, pacer).loadAll(usesCache);
    } finally {
      this.#isBusy = false;
      base.release();
    }
  }

  /** Call when values were erased from batches: the rebuilt states may have them. */
  forget(): void {
    this.dropCaches();
    this.checkpoints.reset();
    this.parts.retained.archive?.forget();
  }

  dropCaches(): void {
    this.tables.clear();
    this.folds.clear();
  }

  check(): void {
    for (const { engine } of this.tables.all) checkEngine(engine);
  }

  deliver(): void {
    this.trim();
  }

  trim(): void {
    this.checkpoints.trim();
    this.tables.trim();
    if (this.tables.stateCount > 0) return;
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
  }

  reset(): void {
    this.tables.clear();
  }
}

/** @throws `SchemaIncompatible` if a migration gives two rows of the state the same key */
function stateOf(tables: readonly PastTable[], offset: number): PinnedState {
  for (const { name, own, duplicates } of tables)
    for (const row of duplicates[0]?.rows() ?? []) throw sharedKeyError(name, own.keyOf(row), offset);
  const obstacles = tables.flatMap((table) => table.obstacles);
  return {
    offset,
    version: Math.max(0, ...tables.map(({ engine }) => engine.version)),
    tables: new Map(tables.map(({ name, own }) => [name, own])),
    checkTable: (table) => checkReplayed(obstacles, table, offset),
    release: () => undefined,
  };
}

/**
 * Makes a past table look up indexes through the current table, which knows which ones are readable.
 *
 * @param readable the indexes of the store when the load began
 */
function delegate(registry: IndexRegistry, current: IndexRegistry, readable: readonly TableIndex[]): void {
  if (registry.lookup !== undefined) return;
  const ofTable = readable.filter(({ place }) => place.table === current.table);
  const originals = new Map(ofTable.map((index) => [index.plan.name, index]));
  registry.lookup = {
    find: (name, at) => registry.named(current.find(name, at).plan.name),
    assertNotDropped: (index) => current.assertNotDropped(originals.get(index.plan.name)!),
  };
}

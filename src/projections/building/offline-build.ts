import { Engine } from '../../engine/tables/engine.js';
import { validSinceEntry } from '../../log/system-catalog/projection-dependencies.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { UntypedTableReader } from '../../engine/views/table-reader.js';
import { tableLabel, type StateHash } from '../../codecs/values/state-hash.js';
import { Projector } from '../projector.js';
import { OpenTransaction } from '../../txn/transaction.js';
import { DependencyRecord } from './dependency-record.js';
import { readersToRebuild, refuseOutdated } from './projection-versions.js';
import { insertBatches, StandaloneProjection, tablesForRebuild } from './standalone-projection.js';
import type { StandaloneProjectionParts } from './standalone-projection.js';
import { HEAD_SCOPE, replaceTables } from './table-replacement.js';
import { NO_FIRST_BATCHES, warnOfKeptReader } from '../chains/kept-readers.js';
import type { Warn } from '../../platform/warnings.js';

/** A state that was loaded from a snapshot. */
interface LoadedState {
  readonly engine: Engine;
  readonly head: number;
  readonly at: number;
  readonly rows: StateHash | undefined;
  sequences: ReadonlyMap<string, number>;
}

type Settings = StandaloneProjectionParts['settings'] & {
  readonly filterRows: number;
  readonly onError: (error: unknown) => void;
  readonly warn: Warn;
  readonly machine?: { readonly isHosted?: boolean } | undefined;
};

/**
 * Rebuilds stale projections in a state that was loaded from a snapshot and is not in use yet, from its rows. This
 * makes no batch: the state keeps its offset. Yields after each step.
 *
 * @param definitions sorted so that each comes after those whose tables it reads
 * @throws `ProjectionStale` if a stale one is folded from the log; `ProjectionFailed`, `ImpureFold`
 */
export function* rebuildOutdated(
  loaded: LoadedState,
  definitions: readonly ProjectionDefinition[],
  settings: Settings,
): Generator<undefined> {
  const projector = new Projector(definitions, settings);
  const ofLog = definitions.filter(({ from }) => from === 'log');
  refuseOutdated(ofLog, loaded.sequences);
  for (const definition of ofLog) {
    const record = new DependencyRecord(definition, settings);
    record.keepOrRefuse(definition.name, loaded.sequences, settings.onError);
    loaded.sequences = record.addedTo(loaded.sequences);
  }
  const stale = projector.stale(loaded.sequences);
  for (const { name } of stale) projector.suspend(name);
  for (const definition of stale) {
    const engine = new Engine(tablesForRebuild(definition, loaded.engine), settings.filterRows);
    const projection = new StandaloneProjection({ engine, definition, settings });
    for (const name of definition.sources.keys()) {
      const source = loaded.engine.tables.get(name)!;
      const rows = new UntypedTableReader(source, HEAD_SCOPE).scan();
      for (const batch of insertBatches(source, rows, { offset: loaded.head, at: loaded.at })) {
        projection.buildFold(batch);
        yield undefined;
      }
    }
    const hasChanged = replaceIn(loaded, projection, projector, settings);
    if (hasChanged && settings.machine === undefined)
      for (const reader of readersToRebuild(definitions, definition))
        if (!stale.includes(reader)) warnOfKeptReader(settings.warn, reader, definition.name, NO_FIRST_BATCHES);
    if (settings.machine?.isHosted === true)
      loaded.sequences = new Map([...loaded.sequences, validSinceEntry(definition.name, loaded.head)]);
    projector.resume(definition.name);
  }
}

/** Replaces the projection's tables in the loaded state, without keeping history. Returns true if a row has changed. */
function replaceIn(
  loaded: LoadedState,
  projection: StandaloneProjection,
  projector: Projector,
  settings: Settings,
): boolean {
  const { engine, head: offset, at, rows, sequences } = loaded;
  const { development } = settings;
  engine.begin();
  const labels = { offset, at, id: undefined, meta: {}, lineage: '' };
  const tx = new OpenTransaction({ engine, settings, sequences, hooks: undefined, development, ...labels });
  const changes = replaceTables(tx, projection, projector);
  for (const { table, before, after } of changes) {
    if (before !== undefined) rows?.remove(tableLabel(table), before);
    if (after !== undefined) rows?.add(tableLabel(table), after);
  }
  tx.end();
  engine.endTransaction();
  engine.trim(engine.version, Infinity);
  loaded.sequences = new Map([...sequences, ...(tx.changedSequences ?? [])]);
  return changes.length > 0;
}

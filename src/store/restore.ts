import type { StoreSchema } from '../codecs/schema/store-schema.js';
import { currentSchema, type CurrentSchema } from '../codecs/evolution/current-schema.js';
import type { ReplacementState } from '../snapshots/read-state.js';
import { withoutUnknownProjections } from '../log/system-catalog/kinds.js';
import { streamPrefixesIn } from '../log/system-catalog/streams.js';
import { checkFlag, checkOptions, MemoirError, show } from '../platform/errors.js';
import { definitionsOf, hasSameDefinitions } from '../engine/tables/engine-definitions.js';
import { Engine } from '../engine/tables/engine.js';
import { inSlices, SLICE_MS } from '../platform/scheduling/time-slices.js';
import { LoadedState, type SlicedLoadOptions } from '../snapshots/snapshot-loader.js';
import { sliceMsOf } from '../snapshots/snapshot.js';
import { VerifiedSnapshotFile, type VerifiedSnapshot } from '../snapshots/verified-snapshot.js';
import type { AnyBatch } from '../log/batch.js';
import { isCopiedLog, isSameLog, lineageOfCopy, lineageOfRewind } from '../log/lineage.js';
import type { HistoryStamp } from '../log/history/history-stamp.js';
import type { Position } from '../log/position.js';
import { platform } from '../platform/platform.js';
import { FOREIGN_ERASURE } from '../corrections/erasure/targets/erasure-plan.js';
import { refuseUndoneErasure } from '../corrections/erasure/restored-values.js';
import { checkLoadedRows } from '../releases/schema-changes/check-rows.js';
import { prepareBareRestore } from './state-machines/bare-restore.js';
import { STRICT_STEPS } from './state-machines/purity-watch.js';
import { missingUpgrades, refuseMissingUpgrades } from '../releases/data-upgrades/pending-upgrades.js';
import { rebuildOutdated } from '../projections/building/offline-build.js';
import type { FullParts } from './full-parts.js';
import { checkRestoredNames } from './planning/check-release.js';
import type { ReloadedState } from './recovery/reload-state.js';
import type { RestoreOptions } from './types/options.js';
import { DependencyRecord } from '../projections/building/dependency-record.js';
import { refuseOutdated } from '../projections/building/projection-versions.js';
import { adoptProjections } from '../projections/building/stored-projections.js';
import { approximateBytes } from '../snapshots/encoding/stored-batches.js';
import { keepReaders, skipBackfill } from '../projections/building/skip-backfill.js';
import { deferBuilds } from '../projections/upgrade/deferred-builds.js';

/** A state that was read under the current definitions, from a snapshot or from a log. */
type ConvertedState = Pick<LoadedState, 'engine' | 'head' | 'at' | 'rows' | 'sequences' | 'tables' | 'releases'>;

/** By log, the position that its last restored snapshot had in the original log. */
const origins = new WeakMap<FullParts['log'], Position & { readonly stamp: HistoryStamp }>();

/** True if the store's log continues from this position of another lineage. */
export function wasRestoredTo({ log }: FullParts, { lineage, offset }: Position): boolean {
  const origin = origins.get(log);
  return origin?.lineage === lineage && origin.offset === offset && !origin.stamp.wasRestored;
}

/** A snapshot that is being restored into a store. */
export class SnapshotRestore {
  readonly #parts: FullParts;
  readonly #snapshot: VerifiedSnapshotFile;
  readonly #options: RestoreOptions;
  #loaded: LoadedState | undefined;

  private constructor(
    parts: FullParts,
    snapshot: VerifiedSnapshotFile,
    loaded: LoadedState | undefined,
    options: RestoreOptions,
  ) {
    this.#parts = parts;
    this.#snapshot = snapshot;
    this.#loaded = loaded;
    this.#options = options;
  }

  /**
   * Verifies the snapshot and loads it into new tables, in time slices, while the store remains in use.
   *
   * @param canBuild true if the store supports `projections: 'build'`, which a durable log does not
   */
  static async prepare(
    parts: FullParts,
    given: Uint8Array | VerifiedSnapshot,
    options: RestoreOptions,
    canBuild = false,
  ): Promise<SnapshotRestore> {
    parts.streams.checkOpen();
    checkOptions('restore', options, [
      'codec',
      'sliceMs',
      'lineage',
      'undoErasures',
      ...(canBuild ? ['projections'] : []),
    ]);
    const { lineage: _, undoErasures, projections, ...reading } = options;
    checkFlag('undoErasures', undoErasures);
    if (![undefined, 'build'].includes(projections))
      throw new MemoirError('OptionInvalid', `projections must be 'build' or left out, got ${show(projections)}`);
    sliceMsOf(reading);
    if (given instanceof VerifiedSnapshotFile) return new SnapshotRestore(parts, given, undefined, options);
    const { codec } = parts.settings;
    const { engine, loadOptions } = createLoadTarget(parts, options);
    const { snapshot, loaded } = await LoadedState.verified(
      given as Uint8Array,
      { codec, ...reading },
      engine,
      loadOptions,
    );
    await checkState(loaded, snapshot, parts, options);
    await updateProjections(loaded, snapshot, parts, options);
    parts.streams.checkOpen();
    return new SnapshotRestore(parts, snapshot, loaded, options);
  }

  get offset(): number {
    return this.#snapshot.offset;
  }

  /** The lineage of the log that the snapshot was taken of. */
  get sourceLineage(): string {
    return this.#snapshot.lineage;
  }

  /** The lineage of the log after the restore. Must be read once the snapshot is loaded. */
  get lineage(): string {
    const { log } = this.#parts;
    const { lineage: given } = this.#options;
    if (typeof given === 'function') return checkLineage(given(this.#snapshot, this.#loaded?.newestWithId as never));
    const continues = this.#snapshot.lineage === log.lineage && this.#snapshot.offset >= log.head;
    if (given !== undefined || continues) return given ?? log.lineage;
    const isCopy = isCopiedLog(log.lineage) || !isSameLog(this.#snapshot.lineage, log.lineage);
    return isCopy ? lineageOfCopy(platform.lineage()) : lineageOfRewind(platform.lineage());
  }

  /**
   * Calls `act` with the loaded state, synchronously after checking that it has the store's current schema. If a table
   * or an index was added or dropped in the meantime, the snapshot is loaded again.
   *
   * @throws (rejects) `ProjectionStale` if a projection was rebuilt in the meantime; `ErasureUndone` if the restore
   * would undo an erasure
   */
  async whenLoaded<A>(act: (loaded: LoadedState) => A): Promise<Awaited<A>> {
    for (;;) {
      const loaded = this.#loaded;
      if (loaded !== undefined && hasSameDefinitions(this.#parts.engine, loaded.engine)) {
        checkProjectionVersions(loaded, this.#parts);
        checkProjectionOptions(loaded, this.#parts);
        // A state machine must install whatever its consensus log has decided on.
        if (this.#options.undoErasures !== true && this.#parts.settings.machine === undefined)
          refuseUndoneErasure(this.#parts, this.#snapshot);
        return await act(loaded);
      }
      await this.load();
    }
  }

  /** Replaces the state of the store by the loaded one. */
  replace(loaded: LoadedState, lineage: string): void {
    replaceState(this.#parts, loaded, lineage);
    const { log } = this.#parts;
    origins.set(log, { lineage: this.sourceLineage, offset: this.offset, stamp: log.stamp() });
  }

  /** Loads the snapshot under the store's current schema, unless that is done. */
  async load(): Promise<void> {
    const { engine: present, streams } = this.#parts;
    if (this.#loaded === undefined || !hasSameDefinitions(present, this.#loaded.engine)) {
      const { engine, loadOptions } = createLoadTarget(this.#parts, this.#options);
      loadOptions.beforeRows?.(this.#snapshot.schema);
      const loaded = await LoadedState.loadInSlices(this.#snapshot, engine, loadOptions);
      await checkState(loaded, this.#snapshot, this.#parts, this.#options);
      await updateProjections(loaded, this.#snapshot, this.#parts, this.#options);
      this.#loaded = loaded;
    }
    streams.checkOpen();
  }
}

/** An empty engine with the store's current schema, and the options for loading a snapshot into it. */
function createLoadTarget(
  { engine: present, settings }: FullParts,
  options: RestoreOptions,
): { readonly engine: Engine; readonly loadOptions: SlicedLoadOptions } {
  const { filterRows, stateHash, machine } = settings;
  const { version } = present;
  const definitions = definitionsOf(present);
  const releases = settings.releases?.fork();
  const isStrict = machine?.bare !== undefined && machine.isStrict?.() === true;
  const current = currentSchema({ ...settings, definitions, releases, ...(isStrict && { stepWatch: STRICT_STEPS }) });
  const beforeRows = (schema: StoreSchema): void => releases?.startInPlaceOf(settings.releases!, schema);
  const loadOptions = {
    guards: settings.rules,
    stateHash,
    sliceMs: sliceMsOf(options),
    scheduler: platform,
    current,
    beforeRows,
  };
  return { engine: new Engine(definitions, filterRows, version), loadOptions };
}

/** The schema of a store with the tables and the history of a loaded state. */
export function schemaOfLoaded({ engine, releases }: ConvertedState, { settings }: FullParts): CurrentSchema {
  return currentSchema({ ...settings, definitions: definitionsOf(engine), releases });
}

/** Refuses a state whose streams or names the store would lose, that lacks an upgrade, or whose rows do not fit. */
async function checkState(
  loaded: LoadedState,
  snapshot: VerifiedSnapshotFile,
  parts: FullParts,
  options: RestoreOptions,
): Promise<void> {
  const { settings, streamState } = parts;
  streamState.checkOption(streamPrefixesIn(loaded.sequences));
  const advice =
    'create a store from it with the option `snapshot`, which runs the upgrade, and restore a snapshot of that store';
  refuseMissingUpgrades(missingUpgrades(settings.upgrades, loaded), 'the snapshot', advice);
  const asLoaded = { ...settings, definitions: definitionsOf(loaded.engine), releases: loaded.releases };
  for await (const _ of inSlices(checkRestoredNames(asLoaded, snapshot), SLICE_MS, platform));
  if (settings.machine?.bare !== undefined) await prepareBareRestore(parts, loaded, snapshot, options);
  // A machine skips this check. For an activation of memoir 0.13 or earlier, the leader has made it.
  if (settings.machine === undefined) await checkLoadedRows(loaded, settings);
}

/**
 * Rebuilds the projections of a state whose dependencies have changed. Those that were made by other versions are
 * refused, or rebuilt if the options say so.
 */
export async function updateProjections(
  loaded: ConvertedState,
  snapshot: Pick<VerifiedSnapshotFile, 'schema'>,
  parts: FullParts,
  options: RestoreOptions,
): Promise<void> {
  const { projector } = parts;
  const settings = settingsFor(loaded, parts);
  if (loaded.head === 0) return;
  const definitions = projector?.definitionsAt(parts.log.head) ?? [];
  const schemas = { written: snapshot.schema, current: schemaOfLoaded(loaded, parts) };
  const withProjections = { ...settings, projections: definitions };
  adoptProjections(loaded, withProjections, schemas);
  const { release, bare, rebuild, skipBackfill: skipped = [] } = settings.machine ?? {};
  const checksReaders = (release ?? bare) !== undefined && settings.rules.version >= 1;
  if (checksReaders) keepReaders(loaded, withProjections, skipped, rebuild === 'online');
  const deferred = rebuild === 'online' ? deferBuilds(loaded, withProjections, skipped) : [];
  const projections = definitions.filter((one) => !deferred.includes(one));
  if (release !== undefined || checksReaders) skipBackfill(loaded, { ...settings, projections }, schemas, skipped);
  if (options.projections === undefined) checkProjectionVersions(loaded, parts);
  // Forget the versions of removed projections, or their empty tables would seem up to date if they were added again.
  else loaded.sequences = withoutUnknownProjections(loaded.sequences, definitions);
  // A replica gets rebuilt tables from the store that it follows.
  if (settings.isReadOnly) return;
  for await (const _ of inSlices(rebuildOutdated(loaded, projections, settings), sliceMsOf(options), platform));
}

/** For the old entries of a node, uses the state's own schema history for the dependencies of projections. */
function settingsFor({ releases }: ConvertedState, { settings }: FullParts): FullParts['settings'] {
  return releases?.own.nodeRelease === undefined ? settings : { ...settings, releases };
}

/** Compares with the projections at the head of the log, because a restore discards pending batches. */
function checkProjectionVersions({ head, sequences }: ConvertedState, { projector, log, settings }: FullParts): void {
  // Skip the check for old entries with online rebuilds: `deferBuilds` has marked its outdated projections.
  if (head === 0 || settings.machine?.rebuild === 'online') return;
  refuseOutdated(projector?.definitionsAt(log.head) ?? [], sequences);
}

/** Refuses a state that was loaded before a projection was rebuilt with the same version and other options. */
function checkProjectionOptions(loaded: LoadedState, parts: FullParts): void {
  const { head, sequences } = loaded;
  const { projector, log } = parts;
  const settings = settingsFor(loaded, parts);
  if (head === 0 || settings.isReadOnly) return;
  for (const definition of projector?.definitionsAt(log.head) ?? []) {
    if (new DependencyRecord(definition, settings).changeSince(sequences) === undefined) continue;
    const { name: projection } = definition;
    const message = `the projection ${projection} was rebuilt while the snapshot was loaded: restore it again`;
    throw new MemoirError('ProjectionStale', message, { reason: 'DependencyChanged', projection });
  }
}

function checkLineage(lineage: unknown): string {
  if (typeof lineage === 'string' && lineage !== '') return lineage;
  throw new MemoirError('OptionInvalid', `lineage must return a non-empty string, got ${show(lineage)}`);
}

/**
 * Replaces the state of a store, and notifies its subscribers.
 *
 * @param isReplaced true if batches that were read may have been replaced by others, even if the lineage is the same
 */
export function replaceState(
  parts: FullParts,
  state: ReplacementState | ReloadedState,
  lineage: string,
  isReplaced = false,
): void {
  const { settings, log, retention, projectionPast } = parts;
  replaceContent(parts, state, () => {
    settings.skippedEvents.forget(() => true);
    log.reset(lineage, { head: state.head, lastAt: state.at }, isReplaced);
    retention.reset();
    if ('projectionPast' in state) projectionPast.addReload(state.projectionPast, state.head);
    else projectionPast.addRestore(state.sequences);
  });
  parts.verifier.doubtReloadedRows();
  announceReplacement(parts);
}

/**
 * Replaces the state of a store by the same one without the values that another process has erased, and its batches by
 * `history`, which ends at the present head. Streams go on.
 */
export function replaceHistory(parts: FullParts, state: ReplacementState, history: readonly AnyBatch[]): void {
  const end = parts.erasures.begin(FOREIGN_ERASURE);
  replaceContent(parts, state, () => {
    const { log, retention, engine } = parts;
    parts.settings.skippedEvents.forget((stream) => !state.streams.has(stream));
    // The log may have removed batches while they were read, and with them the time before the first one.
    const kept = history.filter(({ offset }) => offset >= log.floor);
    const before = state.head - kept.length;
    log.clear({ head: before, lastAt: log.timeOf(before) });
    retention.reset();
    for (const batch of kept) {
      log.append([batch], { expect: log.head });
      retention.recordBatch(engine.version, approximateBytes(batch), batch);
    }
    retention.startAt(state.head);
  });
  announceReplacement(parts);
  end(true);
}

function replaceContent(parts: FullParts, state: ReplacementState, replaceLog: () => void): void {
  const { transactions, engine, log, allMetadata, projector } = parts;
  transactions.checkNotNested();
  projector?.rollBackTo(log.head);
  engine.adopt(state.engine);
  if (state.releases !== undefined) parts.settings.releases?.adopt(state.releases);
  replaceLog();
  parts.reconstruction.forget();
  parts.deciderStates.clear();
  for (const metadata of allMetadata) metadata.reset(state);
  parts.projectionGuard.addState();
}

function announceReplacement({ feed, retention }: FullParts): void {
  feed.reset();
  retention.trim();
}

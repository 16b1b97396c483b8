import { releaseTooOld } from '../../platform/errors.js';
import type { StoreSchema } from '../schema/store-schema.js';
import { addRelease, addUpgradingRelease, inferHistory, type RecordedRelease } from './add-release.js';
import type { Constraint } from '../schema/writer-note.js';
import { awaitedBy } from './awaited-handlers.js';
import type { Definitions } from './release-recorder.js';
import { rootIdentityOf } from './resolved-definition.js';
import { isWrittenBy, logHistoryApplies } from './restored-history.js';
import {
  allIdentities,
  emptyHistory,
  findIdentity,
  type Handler,
  type Identity,
  type RootIdentity,
  type SchemaHistory,
  type SchemaRecord,
} from './schema-history.js';

/** What a log says about its releases. */
export interface FoundHistory {
  /** The history that the log has stored, or that was inferred from its schemas. */
  readonly history: SchemaHistory;
  /** How many of these releases the log has recorded. */
  readonly recorded: number;
  /** The schema that the log was last written with; undefined if the log is empty. */
  readonly newest: StoreSchema | undefined;
}

export interface CaughtUpHistory {
  readonly history: SchemaHistory;
  /** The history plus newer releases that the log must not record yet. Their effects still get the log's events. */
  readonly ahead?: SchemaHistory | undefined;
  /** Further handlers that get the log's events: those that were rolled back and, for a script, the program's. */
  readonly awaited?: readonly Handler[];
  /** The releases that the program was rolled back to. The log may not have recorded them. */
  readonly rollbacks?: readonly StoreSchema[];
}

/** Adds the releases that a log has missed to its history. */
export type CatchUp = (found: FoundHistory) => CaughtUpHistory;

/** A schema of a running store. */
export interface RunningSchema extends StoreSchema {
  readonly tables: Definitions['tables'];
  /** The names of the tables. Tables added at run time are in the order in which they were added. */
  readonly tableOrder: readonly string[];
}

/** The history of a log, as a running store knows it, and the place of the store's own release in it. */
export class Releases {
  own: Definitions;
  #found: FoundHistory = { history: emptyHistory(), recorded: 0, newest: undefined };
  #catchUp: CatchUp = (found) => found;
  /** The history that was found, with the releases that the log has missed. */
  #stored: CaughtUpHistory = this.#found;
  /** The schema with the most tables that were added at run time. */
  #widest: RunningSchema | undefined;
  /** Caches the history that includes this release, keyed by the names of the tables added at run time. */
  readonly #resolved = new Map<string, RecordedRelease>();
  #newerEffects: ReadonlyMap<string, ReadonlySet<string>> | undefined;
  #isOpen = false;
  /** Incremented whenever the way to read or write stored data changes, to invalidate caches. */
  version = 0;
  /** True for a single store with one writer, so that no other release can add rows while this one writes. */
  isSingleStore = false;
  /** The number of releases that the data had when they were opened. */
  #countAtStart = 0;
  #requiredIndexes: readonly Constraint[] | undefined;

  constructor(own: Definitions) {
    this.own = own;
  }

  get found(): FoundHistory {
    return this.#found;
  }

  /** On a shared log: the unique indexes of a release that has opened it after this one, unless they are the same. */
  get requiredIndexes(): readonly Constraint[] | undefined {
    return this.#requiredIndexes;
  }

  set requiredIndexes(indexes: readonly Constraint[] | undefined) {
    this.#requiredIndexes = indexes;
    this.version++;
  }

  /** The number of releases that came before this one was opened. */
  get storedCount(): number {
    return this.#found.history.releases.length;
  }

  /** The schemas that this release may be based on: the log's newest, and those of rollbacks. */
  get predecessors(): readonly StoreSchema[] {
    return [this.#found.newest ?? [], this.#stored.rollbacks ?? []].flat();
  }

  /**
   * True if a stored table may be incompatible with its current definition, provided it is empty. See
   * src/codecs/README.md#empty-tables-and-patches.
   */
  ignoresEmptyTables({ record }: StoreSchema): boolean {
    const releases = record?.history.releases ?? [];
    const isOfNode = releases.at(-1)?.number !== undefined;
    return this.isSingleStore && !isOfNode && releases.length <= this.#countAtStart;
  }

  /** Sets the function that adds the releases which the log missed while it was closed. */
  catchUpBy(catchUp: CatchUp): void {
    this.#catchUp = catchUp;
    this.#use(this.#found);
  }

  /** Initialises the history from the schemas of a log or a snapshot, given oldest first. */
  start(schemas: readonly StoreSchema[]): void {
    const recorded = Math.max(0, ...schemas.map(({ record }) => record?.history.releases.length ?? 0));
    this.#countAtStart = recorded;
    this.#use({ history: inferHistory(schemas), recorded, newest: schemas.at(-1) });
  }

  /** Returns a copy for loading other data. Call `start` on it, and `adopt` it when the store switches to the data. */
  fork(): Releases {
    const forked = this.#forSameLog(this.own);
    forked.#isOpen = this.#isOpen;
    forked.#catchUp = this.#catchUp;
    return forked;
  }

  /** Initialises the history for a restore: from the log's history if that applies, otherwise from the snapshot. */
  startInPlaceOf(present: Releases, snapshot: StoreSchema): void {
    // Old entries of a node use only the snapshot, so that all nodes agree. Before any activation, it has no history.
    if (this.own.nodeRelease !== undefined) return this.start(isWrittenBy(this.own, snapshot) ? [] : [snapshot]);
    this.start([snapshot]);
    const ofLog = present.#resolve();
    if (logHistoryApplies({ ofLog, stored: this.#found.history, own: this.#resolve(), record: snapshot.record }))
      this.#use({ history: ofLog.history, recorded: ofLog.history.releases.length, newest: snapshot });
  }

  /**
   * Returns the `Releases` for reading the data with other definitions, before this release's `drop` applies. If they
   * use names that the log never recorded, this release's aliases are added to resolve those names.
   *
   * @param catchUp needed if the definitions belong to a release that the log has missed
   */
  forReader(definitions: Definitions, catchUp?: CatchUp): Releases {
    const reader = this.#forSameLog({ ...definitions, drop: [] });
    reader.#found = this.#found;
    reader.catchUpBy((found) => {
      const { history } = catchUp?.(found) ?? (found === this.#found ? this.#stored : found);
      const knowsAll = allIdentities(addRelease(history, reader.own).history).length === allIdentities(history).length;
      return knowsAll ? { history } : addRelease(history, { ...this.own, drop: [] });
    });
    return reader;
  }

  adopt(other: Releases): void {
    this.#countAtStart = other.#countAtStart;
    this.#use(other.#found, other.#stored);
  }

  /** Call when the upgrades have run. */
  open(): void {
    if (!this.#isOpen) this.version++;
    this.#isOpen = true;
  }

  /**
   * Adopts the schema history of `written` if it is newer than the known one.
   *
   * @throws `SchemaIncompatible` if a newer release's merge or drop invalidates the rows in memory
   */
  learn(written: StoreSchema): void {
    const history = written.record?.history;
    if (history === undefined || history.releases.length <= this.#found.recorded) return;
    const next = this.fork();
    next.#use({ history, recorded: history.releases.length, newest: written });
    const reason = changeOfMeaning(this.#resolve(this.#widest), next.#resolve(this.#widest));
    if (reason === undefined) return this.adopt(next);
    const message = `this process is older than the log: ${reason}. Restart it, with the newer release if you can`;
    throw releaseTooOld(message, reason);
  }

  /** The history with this release in it, and the ids of its names. */
  of(schema?: RunningSchema): RecordedRelease {
    return this.#resolve(schema, true);
  }

  /** Returns the schema record to store with the data, or undefined if the schema alone is sufficient. */
  toStore(schema?: RunningSchema): SchemaRecord | undefined {
    if (schema !== undefined && schema.tables.length > (this.#widest?.tables.length ?? 0)) this.#widest = schema;
    const record = this.#resolve(schema, this.#isOpen || this.own.hasUpgrades !== true);
    const [first, second] = record.history.releases;
    return second === undefined && first!.options === undefined && first!.number === undefined ? undefined : record;
  }

  /** The number of the first release with this one's schema. A rollback returns to a lower number. */
  get schemaNumber(): number {
    return this.#resolve().firstWithSchema;
  }

  /** True if an event type was first recorded after this release. */
  isNewer(type: RootIdentity): boolean {
    return (type.definitions[0]?.[1] ?? -1) > this.schemaNumber;
  }

  /** For each effect, the event types that this release marks for it. Uses this release's type names if possible. */
  newerEffects(): ReadonlyMap<string, ReadonlySet<string>> {
    if (this.#newerEffects !== undefined) return this.#newerEffects;
    const { ahead, awaited = [] } = this.#stored;
    const resolved = ahead === undefined ? this.#resolve() : addRelease(ahead, this.own);
    const handlers = [...awaitedBy(resolved.history, resolved.release), ...awaited];
    this.#newerEffects = effectsBeyond(this.own, resolved, handlers);
    return this.#newerEffects;
  }

  #forSameLog(own: Definitions): Releases {
    const other = new Releases(own);
    other.isSingleStore = this.isSingleStore;
    other.#countAtStart = this.#countAtStart;
    return other;
  }

  #use(found: FoundHistory, stored = this.#catchUp(found)): void {
    this.#found = found;
    this.#stored = stored;
    this.#resolved.clear();
    this.#newerEffects = undefined;
    this.version++;
  }

  /** The release's definitions, with the handlers that the log's last writer has marked its events for. */
  #withAwaited(): Definitions {
    const { history, newest } = this.#found;
    const last = newest?.record?.release ?? -1;
    if (last < 0 || this.own.nodeRelease !== undefined) return this.own;
    const kept = this.own.keepsEffects === true ? history.releases[last]?.handlers : undefined;
    const awaited = [...awaitedBy(history, last), ...(kept ?? [])];
    return awaited.length === 0 ? this.own : { ...this.own, awaited };
  }

  #resolve(schema?: RunningSchema, withDrop = true): RecordedRelease {
    const added = schema?.tableOrder.filter((name) => !this.own.tables.some((own) => own.name === name)) ?? [];
    const key = JSON.stringify([withDrop, ...added]);
    let resolved = this.#resolved.get(key);
    if (resolved !== undefined) return resolved;
    resolved = addUpgradingRelease(this.#stored.history, this.#withAwaited(), isIncomplete(this.#found), withDrop);
    for (const name of added)
      resolved = withTable(
        resolved,
        schema!.tables.find((table) => table.name === name)!,
      );
    this.#resolved.set(key, resolved);
    return resolved;
  }
}

/** True if the log has files whose schemas its history may lack. */
export function isIncomplete({ history, recorded }: FoundHistory): boolean {
  return history.releases.length > recorded;
}

/** A table that is added at run time is recorded as a release of its own. */
function withTable(resolved: RecordedRelease, table: Definitions['tables'][number]): RecordedRelease {
  const { history, ids } = addRelease(resolved.history, { tables: [table], events: undefined });
  return { ...resolved, history, ids: { ...resolved.ids, ...ids } };
}

/** Describes the merge or drop in `after` that invalidates rows read under `before`; undefined if there is none. */
function changeOfMeaning(before: RecordedRelease, after: RecordedRelease): string | undefined {
  if (after.history.merges > before.history.merges) return 'a newer release has merged two names that both had data';
  for (const name of Object.keys({ ...before.ids, ...after.ids })) {
    const old = before.ids[name] ?? {};
    const next = after.ids[name] ?? {};
    const path = Object.keys({ ...old, ...next }).find((one) => old[one] !== next[one]);
    if (path !== undefined) return `a newer release has dropped ${name.slice(name.indexOf('.') + 1)}${path}`;
  }
  return undefined;
}

function effectsBeyond(own: Definitions, resolved: RecordedRelease, handlers: readonly Handler[]) {
  const { history } = resolved;
  const names = new Map<Identity | undefined, string>(
    own.events?.map(({ name }) => [rootIdentityOf(name, 'events', resolved), name]),
  );
  const effects = new Map<string, Set<string>>();
  for (const [effect, id] of handlers) {
    const identity = findIdentity(history.events, id);
    const type = names.get(identity);
    const isOwn = own.handlers?.some((handler) => handler[0] === effect && handler[1] === type) === true;
    if (isOwn || identity === undefined || identity.dropped !== undefined) continue;
    effects.set(effect, new Set([...(effects.get(effect) ?? []), ...(type === undefined ? identity.ids : [type])]));
  }
  return effects;
}

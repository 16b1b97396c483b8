import { releaseTooOld } from '../../platform/errors.js';
import type { StoreSchema } from '../schema/store-schema.js';
import { addRelease, inferHistory, type RecordedRelease } from './add-release.js';
import { rootIdentityOf } from './placed-definition.js';
import type { Definitions } from './release-recorder.js';
import { logHistoryApplies } from './restored-history.js';
import {
  emptyHistory,
  findIdentity,
  type Identity,
  type RootIdentity,
  type SchemaHistory,
  type SchemaRecord,
} from './schema-history.js';

/** The definitions that a store was opened with. */
interface OwnRelease extends Definitions {
  /** True if it has upgrades, which must have run before its `drop` is recorded. */
  readonly hasUpgrades?: boolean;
}

/** A schema of a running store. */
export interface RunningSchema extends StoreSchema {
  readonly tables: Definitions['tables'];
  /** The names of the tables, those that were added at run time in their order. */
  readonly tableOrder: readonly string[];
}

/** The history of a log, as a running store knows it, and the place of the store's own release in it. */
export class Releases {
  readonly #own: OwnRelease;
  /** What the log has, or what was inferred from it. */
  #stored: SchemaHistory = emptyHistory();
  /** How many of its releases the log has recorded. */
  #recorded = 0;
  /** The schema with the most tables that were added at run time. */
  #widest: RunningSchema | undefined;
  /** By the names of these tables. */
  readonly #placed = new Map<string, RecordedRelease>();
  #newerEffects: ReadonlyMap<string, ReadonlySet<string>> | undefined;
  #isOpen = false;
  /** Increased whenever stored data are to be read or written in another way. */
  version = 0;

  constructor(own: OwnRelease) {
    this.#own = own;
  }

  /** The number of releases that came before this one was opened. */
  get storedCount(): number {
    return this.#stored.releases.length;
  }

  /** Begins with the history that the schemas of a log or a snapshot have, oldest first. */
  start(schemas: readonly StoreSchema[]): void {
    this.#use(inferHistory(schemas), Math.max(0, ...schemas.map(({ record }) => record?.history.releases.length ?? 0)));
  }

  /** The same release, for other data: `start` it, and `adopt` it together with them. */
  fork(): Releases {
    const forked = new Releases(this.#own);
    forked.#isOpen = this.#isOpen;
    return forked;
  }

  /** Begins with the history of a snapshot that replaces other data, or with that of their log if it still applies. */
  startInPlaceOf(present: Releases, snapshot: StoreSchema): void {
    this.start([snapshot]);
    const ofLog = present.#place();
    if (logHistoryApplies({ ofLog, stored: this.#stored, own: this.#place(), record: snapshot.record }))
      this.#use(ofLog.history, ofLog.history.releases.length);
  }

  /** Other definitions on the data as they are before the `drop` of this release. */
  forReader(definitions: Definitions): Releases {
    const reader = new Releases({ ...definitions, drop: [] });
    reader.adopt(this);
    return reader;
  }

  adopt(other: Releases): void {
    this.#use(other.#stored, other.#recorded);
  }

  /** Call when the upgrades have run. */
  open(): void {
    if (!this.#isOpen) this.version++;
    this.#isOpen = true;
  }

  /**
   * Takes note of the history that data were written with, if it is newer.
   *
   * @throws `SchemaIncompatible` if the rows in memory are no longer what this release has to show
   */
  learn({ record }: StoreSchema): void {
    if (record === undefined) return;
    const { history } = record;
    if (history.releases.length <= this.#recorded) return;
    const next = this.fork();
    next.#use(history, history.releases.length);
    const reason = changeOfMeaning(this.#place(this.#widest), next.#place(this.#widest));
    if (reason === undefined) return this.adopt(next);
    const message = `this process is older than the log: ${reason}. Restart it, with the newer release if you can`;
    throw releaseTooOld(message, reason);
  }

  /** The history with this release in it, and the ids of its names. */
  of(schema?: RunningSchema): RecordedRelease {
    return this.#place(schema, true);
  }

  /** What is stored with the data of a schema; undefined if the schema says all. */
  toStore(schema?: RunningSchema): SchemaRecord | undefined {
    if (schema !== undefined && schema.tables.length > (this.#widest?.tables.length ?? 0)) this.#widest = schema;
    const record = this.#place(schema, this.#isOpen || this.#own.hasUpgrades !== true);
    const [first, second] = record.history.releases;
    return second === undefined && first!.options === undefined ? undefined : record;
  }

  /** True if an event type was first recorded after this release. */
  isNewer(type: RootIdentity): boolean {
    return (type.definitions[0]?.[1] ?? -1) > this.#place().firstWithSchema;
  }

  /** By effect, the event types that later releases handle and this one does not, under its own names if it has any. */
  newerEffects(): ReadonlyMap<string, ReadonlySet<string>> {
    this.#newerEffects ??= newerEffects(this.#own, this.#place());
    return this.#newerEffects;
  }

  #use(stored: SchemaHistory, recorded: number): void {
    this.#stored = stored;
    this.#recorded = recorded;
    this.#placed.clear();
    this.#newerEffects = undefined;
    this.version++;
  }

  #place(schema?: RunningSchema, withDrop = true): RecordedRelease {
    const added = schema?.tableOrder.filter((name) => !this.#own.tables.some((own) => own.name === name)) ?? [];
    const key = JSON.stringify([withDrop, ...added]);
    let placed = this.#placed.get(key);
    if (placed !== undefined) return placed;
    placed = this.#placeOwn(withDrop);
    for (const name of added)
      placed = withTable(
        placed,
        schema!.tables.find((table) => table.name === name)!,
      );
    this.#placed.set(key, placed);
    return placed;
  }

  #placeOwn(withDrop: boolean): RecordedRelease {
    const own = this.#own;
    const isIncomplete = this.#stored.releases.length > this.#recorded;
    if (own.hasUpgrades !== true || (own.drop ?? []).length === 0) return addRelease(this.#stored, own, isIncomplete);
    const beforeDrop = addRelease(this.#stored, { ...own, drop: [] });
    return withDrop ? addRelease(beforeDrop.history, own, isIncomplete) : beforeDrop;
  }
}

/** A table that is added at run time is recorded as a release of its own. */
function withTable(placed: RecordedRelease, table: Definitions['tables'][number]): RecordedRelease {
  const { history, ids } = addRelease(placed.history, { tables: [table], events: undefined });
  return { ...placed, history, ids: { ...placed.ids, ...ids } };
}

/** Says why rows that were read under one history would be others under the next. */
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

function newerEffects(own: Definitions, placed: RecordedRelease): ReadonlyMap<string, ReadonlySet<string>> {
  const { history, release } = placed;
  const names = new Map<Identity | undefined, string>(
    own.events?.map(({ name }) => [rootIdentityOf(name, 'events', placed), name]),
  );
  const effects = new Map<string, Set<string>>();
  for (const [effect, id] of history.releases.slice(release + 1).flatMap(({ handlers = [] }) => handlers)) {
    const identity = findIdentity(history.events, id);
    const type = names.get(identity);
    const isOwn = own.handlers?.some((handler) => handler[0] === effect && handler[1] === type) === true;
    if (isOwn || identity === undefined || identity.dropped !== undefined) continue;
    effects.set(effect, new Set([...(effects.get(effect) ?? []), ...(type === undefined ? identity.ids : [type])]));
  }
  return effects;
}

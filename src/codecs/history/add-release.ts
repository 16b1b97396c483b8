import { MemoirError } from '../../platform/errors.js';
import type { RowSchema, StoreSchema, TableSchema } from '../schema/store-schema.js';
import { shapeToJson } from '../shapes/shape-json.js';
import type { Shape } from '../shapes/shape.js';
import { plainToJson } from '../values/plain-json.js';
import { claimNames, type Claim } from './claim-names.js';
import { definedPart, definitionDigest, digestOf, schemaDigest } from './digests.js';
import { dropNames, type Drop } from './drop-names.js';
import { notesOf, type Notes } from './field-notes.js';
import { allPositions, Position } from './position.js';
import {
  emptyHistory,
  hasName,
  idsOf,
  type Identity,
  type Ids,
  type Kind,
  type RecordedVersion,
  type Release,
  type RootIdentity,
  type SchemaHistory,
  type SchemaRecord,
} from './schema-history.js';

type Definition = (RowSchema | TableSchema) & { readonly aliases?: readonly string[] };

/** What a release of a program defines. */
export interface Definitions extends StoreSchema {
  readonly tables: readonly (TableSchema & Definition)[];
  readonly events: readonly Definition[] | undefined;
  readonly drop?: Drop | undefined;
  /** True if these are only what the schema of a file says. */
  readonly isInferred?: boolean;
  /** True to ignore the aliases of a field whose own name is stored, as all versions of a state machine must. */
  readonly prefersOwnNames?: boolean;
  /** The name of the effect and the event type of each handler. */
  readonly handlers?: readonly (readonly [effect: string, event: string])[] | undefined;
}

/** A history with a release in it. */
export interface RecordedRelease extends SchemaRecord {
  /** The first release with the same tables and event types. */
  readonly firstWithSchema: number;
}

/**
 * Adds a release to a copy of a history. One that is there already changes nothing, unless it defines a name that has
 * been dropped since.
 *
 * @param isIncomplete true if the log has files whose schemas the history may lack
 * @throws `SchemaIncompatible` if a later release has merged two names that this one defines
 */
export function addRelease(before: SchemaHistory, definitions: Definitions, isIncomplete = false): RecordedRelease {
  const schema = schemaDigest(definitions);
  const options = optionsDigest(definitions);
  const isSame = (one: Release): boolean => one.schema === schema && one.options === options;
  const known = before.releases.findLast(isSame);
  const { drop = [] } = definitions;
  // A release that returns to an old schema, and drops what came after it, means the newest use of each name.
  const recorded = known ?? (drop.length > 0 ? undefined : before.releases.findLast((one) => one.schema === schema));
  const copy = JSON.parse(JSON.stringify(before)) as SchemaHistory;
  const recorder = new ReleaseRecorder(copy, definitions, recorded, before.releases.findIndex(isSame));
  const { ids, handlers } = recorder.record();
  const isUnchanged = known !== undefined && JSON.stringify(ids) === JSON.stringify(known.ids ?? {});
  const history = isUnchanged ? before : recorder.history;
  if (!isUnchanged) {
    history.releases.push({
      schema,
      ...(options !== undefined && { options }),
      ...(definitions.isInferred === true && { isInferred: true }),
      ...(Object.keys(ids).length > 0 && { ids }),
      ...(handlers.length > 0 && { handlers }),
    });
  }
  // The release that has written the log last reads it by the same aliases with an older version of memoir.
  const last = before.releases.at(-1);
  if (last?.isInferred === true && last.schema === schema && Object.keys(ids).length === 0)
    history.needsIds = before.needsIds;
  if (known === undefined) dropNames(drop, { history, defined: recorder.defined, isIncomplete });
  const firstWithSchema = history.releases.findIndex((one) => one.schema === schema);
  return { history, ids, firstWithSchema, release: history.releases.findIndex(isSame) };
}

/** The history of a log as far as its schemas tell it, oldest first. It goes on from the longest one that they have. */
export function inferHistory(schemas: readonly StoreSchema[]): SchemaHistory {
  const recorded = schemas.flatMap(({ record }) => record?.history ?? []);
  let history = recorded.sort((a, b) => a.releases.length - b.releases.length).at(-1) ?? emptyHistory();
  for (const { tables, events, record } of schemas) {
    const digest = schemaDigest({ tables, events });
    if (record === undefined && !history.releases.some(({ schema }) => schema === digest))
      ({ history } = addRelease(history, {
        tables: tables.map(stored),
        events: events?.map(stored),
        isInferred: true,
      }));
  }
  return history;
}

/** Without the aliases and defaults that a definition may have. */
function stored<D extends RowSchema>(definition: D): D {
  return { ...definition, aliases: [], row: storedShape(definition.row) };
}

function storedShape(row: Shape): Shape {
  return JSON.parse(shapeToJson(row)) as Shape;
}

function optionsDigest({ tables, events = [], drop = [], handlers = [] }: Definitions): string | undefined {
  const options = [...tables, ...events].flatMap(({ name, aliases = [], row }) => [
    ...aliases.map((alias) => [name, alias]),
    ...Array.from(notesOf(row, name), ([path, notes]) => [name + path, notes.aliases ?? [], defaultText(notes)]),
  ]);
  const all = [...options, ...(drop === 'all' ? [true] : new Set(drop)), ...handlers];
  const texts = all.map((one) => JSON.stringify(one)).sort();
  return texts.length === 0 ? undefined : digestOf(texts.join());
}

function defaultText({ fallback }: Notes): string | undefined {
  return fallback === undefined ? undefined : plainToJson(fallback);
}

/** Gives the names of a release their identities, as if it were the next one of a history. */
class ReleaseRecorder {
  readonly history: SchemaHistory;
  readonly defined = new Set<Identity>();
  readonly #definitions: Definitions;
  readonly #recorded: Release | undefined;
  readonly #release: number;
  /** The index that it had when it was first recorded. */
  readonly #first: number;
  /** Such a release does not become the last one of anything. */
  readonly #isGoingBack: boolean;

  /**
   * @param recorded a release with the same schema, whose names mean the same
   * @param first the index of this very release in the history, or −1
   */
  constructor(history: SchemaHistory, definitions: Definitions, recorded: Release | undefined, first: number) {
    this.history = history;
    this.#definitions = definitions;
    this.#recorded = recorded;
    this.#release = history.releases.length;
    this.#isGoingBack = first >= 0;
    this.#first = this.#isGoingBack ? first : this.#release;
  }

  record(): Required<Pick<Release, 'ids' | 'handlers'>> {
    const { tables, events = [], handlers = [] } = this.#definitions;
    const all = [...this.#roots('tables', tables), ...this.#roots('events', events)];
    const ids = Object.fromEntries(all.filter(([, own]) => Object.keys(own).length > 0));
    return { ids, handlers: handlers.map(([effect, type]) => [effect, idsOf(ids, 'events', type)[''] ?? type]) };
  }

  #roots(kind: Kind, definitions: readonly Definition[]): (readonly [string, Ids])[] {
    const { history } = this;
    const recordedIds = (name: string): Ids | undefined => this.#recorded && idsOf(this.#recorded.ids, kind, name);
    const create = (name: string): RootIdentity => ({ name, ids: [], version: 0, definitions: [], versions: [] });
    const claims = claimNames(
      { history, prefix: '', all: history[kind], create },
      definitions.map(({ name, aliases = [] }) => ({ name, aliases, recordedId: idIn(recordedIds(name), '', name) })),
    );
    refuseMerged(claims, [...claims.keys()], '');
    return definitions.map((definition) => {
      const { name } = definition;
      return [`${kind}.${name}`, this.#definition(definition, claims.get(name)!, recordedIds(name))];
    });
  }

  #definition(definition: Definition, root: Claim<RootIdentity>, recordedIds: Ids | undefined): Ids {
    const { name, version, row } = definition;
    const { history } = this;
    const firstRelease = this.#firstReleaseOf(definition, root.identity);
    // Files do not say which defaults their writer had, so those of the same definition count as its own.
    const since = history.releases.every(({ isInferred }) => isInferred) ? firstRelease : this.#first;
    const recorded = this.#versionOf(definition, root.identity);
    const notes = notesOf(row, name);
    const ids: Record<string, string> = root.id === name ? {} : { '': root.id };
    const [first, ...fields] = allPositions(Position.ofRow(row));
    const identities = new Map<Position, Identity>([[first!, root.identity]]);
    this.#define(root.identity, name, version, false);
    addDefault(root.identity, { version, since, copy: root.copy, value: undefined });
    for (const owner of new Set(fields.map(({ parent }) => parent!))) {
      const all = (identities.get(owner)!.fields ??= []);
      const defined = Array.from(owner.fields.values(), ({ name: field, path }) => {
        const isByName = this.#definitions.prefersOwnNames === true && all.some((one) => hasName(one, field));
        const aliases = isByName ? [] : (notes.get(path)?.aliases ?? []);
        return { name: field, aliases, recordedId: idIn(recordedIds, path, field) };
      });
      const prefix = `${name}${owner.path}.`;
      const claims = claimNames({ history, prefix, all, create: newField }, defined);
      for (const names of owner.namesByObject) refuseMerged(claims, names, prefix);
      for (const [field, position] of owner.fields) {
        const { identity, id, copy } = claims.get(field)!;
        const isFirstInVersion = !all.some((one) => one.version >= version && hasName(one, field));
        if (position.isPlain && this.#recorded === undefined) refuseLoosening(identity, version, prefix + field);
        if (id !== field) ids[position.path] = id;
        if (id !== field && isFirstInVersion) recorded.resultIds = { ...recorded.resultIds, [position.path]: id };
        addDefault(identity, { version, since, copy, value: defaultText(notes.get(position.path) ?? {}) });
        this.#define(identity, field, version, position.definitions[0]!.isUnknown === true);
        identities.set(position, identity);
      }
    }
    if (!this.#isGoingBack || recorded.since === this.#release) recorded.ids = ids;
    return ids;
  }

  #firstReleaseOf(definition: Definition, { definitions }: RootIdentity): number {
    const digest = definitionDigest(definition);
    const known = definitions.find(([one]) => one === digest);
    if (known === undefined) definitions.push([digest, this.#release]);
    return known?.[1] ?? this.#release;
  }

  /** Makes a definition the last one of its version. */
  #versionOf(definition: Definition, { versions }: RootIdentity): RecordedVersion {
    const { version } = definition;
    const row = storedShape(definedPart(definition.row));
    const key = 'primaryKey' in definition ? { primaryKey: definition.primaryKey, bare: definition.bare } : {};
    const known = versions.find((one) => one.version === version);
    if (known !== undefined) return this.#isGoingBack ? known : Object.assign(known, { row }, key);
    versions.push({ version, since: this.#release, resultIds: {}, ids: {}, row, ...key });
    return versions.at(-1)!;
  }

  /** @param isKept true for a field that the writer of a file has stored without defining it */
  #define(identity: Identity, name: string, version: number, isKept: boolean): void {
    if (!this.#isGoingBack || identity.last === undefined) {
      if (!isKept) identity.last = this.#release;
      identity.name = name;
    }
    identity.version = Math.max(identity.version, version);
    this.defined.add(identity);
  }
}

function newField(name: string): Identity {
  return { name, ids: [], version: 0 };
}

function idIn(ids: Ids | undefined, path: string, name: string): string | undefined {
  return ids && (ids[path] ?? name);
}

/** The first default of a version stays. */
function addDefault(
  identity: Identity,
  { copy, value, ...when }: { version: number; since: number; copy: string | undefined; value: string | undefined },
): void {
  if (copy === undefined && value === undefined) return;
  if (identity.defaults?.some(({ version }) => version === when.version) === true) return;
  const added = { ...when, ...(copy !== undefined && { copy }), ...(value !== undefined && { value }) };
  (identity.defaults ??= []).push(added);
}

/** Plain data have no fields that the history could apply to. */
function refuseLoosening(identity: Identity, version: number, path: string): void {
  const hasHistory = ({ fields = [] }: Identity): boolean =>
    fields.some(
      (one) =>
        one.version === version && (one.ids.length > 1 || 'dropped' in one || 'defaults' in one || hasHistory(one)),
    );
  if (!hasHistory(identity)) return;
  const reason = `${path}: has renamed, dropped or defaulted fields, so it cannot become plain data`;
  throw new MemoirError('SchemaIncompatible', `${reason}. Use \`migrate\``, { reasons: [reason] });
}

/** @param together names that have values side by side */
function refuseMerged(claims: ReadonlyMap<string, Claim<Identity>>, together: readonly string[], prefix: string): void {
  const names = new Map<Identity, string>();
  for (const name of together) {
    const { identity } = claims.get(name)!;
    const other = names.get(identity);
    names.set(identity, name);
    if (other === undefined) continue;
    const reason = `${prefix}${other} and ${prefix}${name}: a newer release has merged them by an alias`;
    const message = `this release is older than the data, and defines both ${reason}. Deploy that release again`;
    throw new MemoirError('SchemaIncompatible', message, { reasons: [reason], reason: 'ReleaseTooOld' });
  }
}

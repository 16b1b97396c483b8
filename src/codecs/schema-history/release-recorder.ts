import { MemoirError, releaseTooOld } from '../../platform/errors.js';
import type { RowSchema, StoreSchema, TableSchema } from '../schema/store-schema.js';
import { shapeToJson } from '../shapes/shape-json.js';
import type { Shape } from '../shapes/shape.js';
import { claimNames, type Claim } from './claim-names.js';
import { definedPart, definitionDigest } from './digests.js';
import type { Drop } from './drop-names.js';
import { decodedDefaultsOf, defaultText, notesOf } from './field-notes.js';
import { allFieldNodes, FieldNode } from './field-node.js';
import {
  hasName,
  idsOf,
  type Handler,
  type Identity,
  type Ids,
  type Kind,
  type RecordedVersion,
  type Release,
  type RootIdentity,
  type SchemaHistory,
} from './schema-history.js';
import { recordPlainNotes } from './plain-notes.js';
import { withoutTimers } from '../schema/timers-schema.js';

export type Definition = (RowSchema | TableSchema) & { readonly aliases?: readonly string[] };

/** A projection, with the names of its tables, its source tables, and the event types that it folds. */
export interface FoldingProjection {
  readonly name: string;
  readonly version: number;
  readonly keepRows: boolean;
  readonly tables: ReadonlyMap<string, unknown>;
  readonly sources: ReadonlyMap<string, unknown>;
  readonly events: ReadonlyMap<string, unknown>;
}

/** The definitions of a release. If you add a member, also add it to the cache key in `addRelease`. */
export interface Definitions extends StoreSchema {
  readonly tables: readonly (TableSchema & Definition & { readonly isDerived?: boolean })[];
  readonly events: readonly Definition[] | undefined;
  readonly drop?: Drop | undefined;
  /** Undefined if it retires nothing. */
  readonly retired?: readonly string[] | undefined;
  /** Only for the entries of a node of memoir 0.13 or earlier: the number of their release, which is recorded once. */
  readonly nodeRelease?: number | undefined;
  /** True if the release has upgrades, which must have run before its `drop` is recorded. */
  readonly hasUpgrades?: boolean;
  /** True if the definitions were inferred from a file's schema. */
  readonly isInferred?: boolean;
  /** True to ignore a field's aliases if its own name is stored. State machines need this to agree across versions. */
  readonly prefersOwnNames?: boolean;
  /** The name of the effect and the event type of each handler. */
  readonly handlers?: readonly (readonly [effect: string, event: string])[] | undefined;
  /** The handlers that the preceding release marks its events for. A new release takes over those that it lacks. */
  readonly awaited?: readonly Handler[];
  /** True for the command line, which writes without the effects of the program, but must not end them. */
  readonly keepsEffects?: boolean;
  /** For the writer's note, not for the history: the projections, and the names in `repeats` with `COMMANDS_NOTE`. */
  readonly projections?: readonly FoldingProjection[];
  readonly repeats?: readonly string[] | undefined;
}

/** Resolves the names of a release to identities, treating it as the next release in the history. */
export class ReleaseRecorder {
  readonly history: SchemaHistory;
  readonly defined = new Set<Identity>();
  readonly #definitions: Definitions;
  readonly #recorded: Release | undefined;
  readonly #release: number;
  /** The index that the release had when it was first recorded. */
  readonly #first: number;
  /** True for a rollback to an already recorded release. It does not overwrite the newest names and definitions. */
  readonly #isGoingBack: boolean;

  /**
   * @param recorded an earlier release with the same schema, whose ids are reused
   * @param first the index of this release if it is already in the history, or −1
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
    const all = [...this.#roots('tables', withoutTimers(tables)), ...this.#roots('events', events)];
    const ids = Object.fromEntries(all.filter(([, own]) => Object.keys(own).length > 0));
    return { ids, handlers: handlers.map(([effect, type]) => [effect, idsOf(ids, 'events', type)[''] ?? type]) };
  }

  #roots(kind: Kind, definitions: readonly Definition[]): (readonly [string, Ids])[] {
    const { history } = this;
    const recordedIds = (name: string): Ids | undefined => this.#recorded && idsOf(this.#recorded.ids, kind, name);
    const create = (name: string): RootIdentity => ({ name, ids: [], version: 0, definitions: [], versions: [] });
    const claims = claimNames(
      { history, prefix: '', all: history[kind], create },
      definitions.map(({ name, aliases = [] }) => ({
        name,
        aliases,
        isDropped: this.#drops(name),
        recordedId: idIn(recordedIds(name), '', name),
      })),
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
    // Inferred releases have no recorded defaults, so date defaults from the first release with this definition.
    const since = history.releases.every(({ isInferred }) => isInferred) ? firstRelease : this.#first;
    // A definition's digest omits what is inside plain data. A bare machine has only that digest to go by.
    const sinceInPlain = this.#definitions.prefersOwnNames === true ? since : this.#first;
    const decoded = this.#decodedDefaults(definition, root.identity);
    const recorded = this.#versionOf(definition, root.identity);
    const notes = notesOf(row, name);
    const ids: Record<string, string> = root.id === name ? {} : { '': root.id };
    const [first, ...fields] = allFieldNodes(FieldNode.ofRow(row));
    const identities = new Map<FieldNode, Identity>([[first!, root.identity]]);
    this.#define(root.identity, name, version, false);
    addDefault(root.identity, { version, since, copy: root.copy, value: undefined });
    for (const owner of new Set(fields.map(({ parent }) => parent!))) {
      const ofOwner = identities.get(owner)!;
      ofOwner.fields ??= [];
      const all = ofOwner.fields;
      const defined = Array.from(owner.fields.values(), ({ name: field, path }) => {
        const isByName = this.#definitions.prefersOwnNames === true && all.some((one) => hasName(one, field));
        const aliases = isByName ? [] : (notes.get(path)?.aliases ?? []);
        return {
          name: field,
          aliases,
          isDropped: this.#drops(name + path),
          recordedId: idIn(recordedIds, path, field),
        };
      });
      const prefix = `${name}${owner.path}.`;
      const claims = claimNames({ history, prefix, all, create: newField }, defined);
      for (const names of owner.namesByObject) refuseMerged(claims, names, prefix);
      for (const [field, node] of owner.fields) {
        const { identity, id, copy } = claims.get(field)!;
        const isFirstInVersion = !all.some((one) => one.version >= version && hasName(one, field));
        if (node.isPlain && this.#recorded === undefined) refuseLoosening(identity, version, prefix + field);
        if (id !== field) ids[node.path] = id;
        if (id !== field && isFirstInVersion) recorded.resultIds = { ...recorded.resultIds, [node.path]: id };
        const value = defaultText(notes.get(node.path) ?? {}) ?? decoded.get(node.path);
        addDefault(identity, { version, since, copy, value });
        if (node.isPlain) recordPlainNotes(identity, node.path, notes, { version, since: sinceInPlain });
        this.#define(identity, field, version, node.definitions[0]!.isUnknown === true);
        identities.set(node, identity);
      }
    }
    if (!this.#isGoingBack || recorded.since === this.#release) recorded.ids = ids;
    return ids;
  }

  /**
   * The defaults that codecs give to the fields which rows of the previous definition can lack. They are not part of a
   * release's digests. An activation of memoir 0.13 or earlier has none, because that entry must keep its outcome.
   */
  #decodedDefaults(definition: Definition, { versions }: RootIdentity): ReadonlyMap<string, string> {
    const previous = versions.findLast(({ version }) => version <= definition.version);
    if (previous === undefined || this.#definitions.nodeRelease !== undefined) return new Map();
    const defaults = new Map(decodedDefaultsOf(definition));
    for (const node of allFieldNodes(FieldNode.ofRow(previous.row)))
      if (!node.isOptional && !node.isInSomeBranches) defaults.delete(node.path);
    return defaults;
  }

  #drops(path: string): boolean {
    const { drop = [] } = this.#definitions;
    return this.#recorded === undefined && drop !== 'all' && drop.includes(path);
  }

  #firstReleaseOf(definition: Definition, { definitions }: RootIdentity): number {
    const digest = definitionDigest(definition);
    const known = definitions.find(([one]) => one === digest);
    if (known === undefined) definitions.push([digest, this.#release]);
    return known?.[1] ?? this.#release;
  }

  /** Records a definition as the latest of its version, except during a rollback. Returns the version's entry. */
  #versionOf(definition: Definition, { versions }: RootIdentity): RecordedVersion {
    const { version } = definition;
    const row = storedShape(definedPart(definition.row));
    const key = 'primaryKey' in definition ? { primaryKey: [...definition.primaryKey], bare: definition.bare } : {};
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

/** Records a field's default, unless the field already has one for this version. */
function addDefault(
  identity: Identity,
  { copy, value, ...when }: { version: number; since: number; copy: string | undefined; value: string | undefined },
): void {
  if (copy === undefined && value === undefined) return;
  if (identity.defaults?.some(({ version }) => version === when.version) === true) return;
  const added = { ...when, ...(copy !== undefined && { copy }), ...(value !== undefined && { value }) };
  identity.defaults ??= [];
  identity.defaults.push(added);
}

/** Refuses to turn an object into untyped plain data if its fields have renames, drops or defaults to apply. */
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

/** Throws if a newer release merged two of the names. @param together names that can hold data at the same time */
function refuseMerged(claims: ReadonlyMap<string, Claim<Identity>>, together: readonly string[], prefix: string): void {
  const names = new Map<Identity, string>();
  for (const name of together) {
    const { identity } = claims.get(name)!;
    const other = names.get(identity);
    names.set(identity, name);
    if (other === undefined) continue;
    const reason = `${prefix}${other} and ${prefix}${name}: a newer release has merged them by an alias`;
    const message = `this release is older than the data, and defines both ${reason}. Deploy that release again`;
    throw releaseTooOld(message, reason);
  }
}

const storedShapes = new WeakMap<Shape, Shape>();

/** Returns a shape as files store it, without aliases and defaults. */
export function storedShape(row: Shape): Shape {
  return storedShapes.getOrInsertComputed(row, () => JSON.parse(shapeToJson(row)) as Shape);
}

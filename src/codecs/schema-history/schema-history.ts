// The history of a schema says which stored names mean the same thing.
// See docs/design/schemas-and-releases.md#the-history-of-the-schema, and for its JSON src/log/format/format.md.
//
// - Stored data refer to tables, event types and fields by id. An id is the name, unless the writer says otherwise.
// - Among its siblings, an id belongs to one identity, for ever. One that the history lacks is an identity of its own.
// - A history only grows: of two histories of one log, that with more releases is the newer one.
//
// The schema history, which is the log's record of releases and renames, is stored in the header of every log file and
// snapshot. So every copy of the data includes it. If the schema history were an ordinary batch, it would be deleted
// together with other old batches. If it were a separate file, every backup, restore and erasure would have to keep
// that file consistent with the log.

import type { Shape } from '../shapes/shape.js';

export interface SchemaHistory {
  /** In the order in which they were first recorded. Other members refer to a release by its index here. */
  releases: Release[];
  tables: RootIdentity[];
  events: RootIdentity[];
  /** The number of merges of two identities that had both been defined. */
  merges: number;
  /** True if the data cannot be read correctly by their names alone, because something was renamed or dropped. */
  needsIds: boolean;
}

export interface Release {
  /** A digest of its tables and event types. */
  readonly schema: string;
  /** A digest of its aliases, defaults, `drop`, `retired` and effects; absent if none are known. */
  readonly options?: string;
  /** Its number in a cluster, if a node of memoir 0.13 or earlier has activated it. */
  readonly number?: number;
  /** True if it is known only from the schema of a file. */
  readonly isInferred?: boolean;
  readonly ids?: SchemaIds;
  readonly handlers?: readonly Handler[];
  /** The handlers that it lacks because it follows a rollback. It marks its events for them. */
  readonly awaited?: readonly Handler[];
}

/** The name of an effect, and the id of an event type that it handles. */
export type Handler = readonly [effect: string, event: string];

/** A table, an event type or a field, under all names that it has had. */
export interface Identity {
  /** Its name in the newest release that defines it. */
  name: string;
  /** If a row has values under several of these ids, the last one counts. */
  ids: string[];
  /** The highest table or event version that defined this identity; 0 if no release defined it. */
  version: number;
  /** The last release that has defined it. */
  last?: number;
  /** The release that has dropped it. */
  dropped?: number;
  /** True if a release has retired it, and its name was dropped before. Only then does `drop` apply to it. */
  mayBeDropped?: boolean;
  /** The field's defaults, at most one for each version. */
  defaults?: FieldDefault[];
  fields?: Identity[];
  /** The aliases and defaults inside a field whose shape is `plain`, oldest first. */
  plainNotes?: PlainNote[];
}

/** An alias or a default of a field inside plain data. Such a field has no identity, since no schema lists it. */
export interface PlainNote extends Omit<FieldDefault, 'copy'> {
  /** From the plain data to the field, such as `tax.rate`, with the names of the release `since`. */
  readonly path: string;
  readonly alias?: string;
}

/** The value of a field in rows that were written without it. */
export interface FieldDefault {
  readonly version: number;
  /** The release that introduced the default. From then on, a row that lacks the field omits it on purpose. */
  readonly since: number;
  /** The id of a field whose value it gets. */
  readonly copy?: string;
  /** The default if `copy` gives no value, as the JSON of plain data. */
  readonly value?: string;
}

/** A table or an event type. */
export interface RootIdentity extends Identity {
  /** A digest of each definition that it has had, with the first release that had it. */
  definitions: (readonly [digest: string, release: number])[];
  versions: RecordedVersion[];
}

/** One version of a table or event type. It covers all definitions between two migration steps. */
export interface RecordedVersion {
  readonly version: number;
  /** The first release with this version. */
  readonly since: number;
  /** The ids of the names in the result of the step to this version. */
  resultIds: Ids;
  /** The last definition. */
  row: Shape;
  ids: Ids;
  primaryKey?: readonly string[];
  bare?: boolean;
}

/** The ids that differ from their names, by path: `''` for the table or event type, `.address.zip` for a field. */
export type Ids = Readonly<Record<string, string>>;

/** The `Ids` of all definitions of a schema that have any, under `tables.<name>` and `events.<name>`. */
export type SchemaIds = Readonly<Record<string, Ids>>;

export type Kind = 'tables' | 'events';

/** A history, and the place of one schema in it. */
export interface SchemaRecord {
  readonly history: SchemaHistory;
  readonly ids: SchemaIds;
  /** The first release with this schema and its options; −1 if that is not known. */
  readonly release: number;
}

export function emptyHistory(): SchemaHistory {
  return { releases: [], tables: [], events: [], merges: 0, needsIds: false };
}

export function idsOf(all: SchemaIds | undefined, kind: Kind, name: string): Ids {
  return all?.[`${kind}.${name}`] ?? {};
}

export function findIdentity<I extends Identity>(siblings: readonly I[] | undefined, id: string): I | undefined {
  return siblings?.find(({ ids }) => ids.includes(id));
}

/** The id for the second or a later use of a name. Its suffix is one that no program gives to a name. */
export function numberedId(name: string, use: number): string {
  return `${name}#memoir${use}`;
}

/** The name that an id was made for. */
export function nameOfId(id: string): string {
  return id.replace(/#memoir\d+$/, '');
}

export function hasName({ ids }: Identity, name: string): boolean {
  return ids.some((id) => id === name || nameOfId(id) === name);
}

/** Finds the identity that a name refers to now. A current name takes precedence over a former one. */
export function findNamed<I extends Identity>(siblings: readonly I[], name: string): I | undefined {
  const live = siblings.filter((one) => one.dropped === undefined && hasName(one, name));
  return live.findLast((one) => one.name === name) ?? live.at(-1);
}

/** True if the first history is an earlier state of the second one. */
export function precedes(older: SchemaHistory, newer: SchemaHistory): boolean {
  return older.releases.every(({ schema }, i) => schema === newer.releases[i]?.schema);
}

export function allIdentities({ tables, events }: SchemaHistory): readonly Identity[] {
  const withFields = (one: Identity): readonly Identity[] => [one, ...(one.fields ?? []).flatMap(withFields)];
  return [...tables, ...events].flatMap(withFields);
}

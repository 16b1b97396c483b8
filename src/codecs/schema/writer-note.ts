// Metadata about the release that wrote a batch. It is kept out of the release digests and the schema history, so that
// an older memoir version writes no note instead of copying another writer's.

import * as t from 'io-ts';

import { parseOrUndefined } from '../values/plain-json.js';

export interface WriterNote {
  readonly constraints: readonly Constraint[];
  /** The unique indexes of the release that has opened a shared log last, if they differ from the writer's. By ids. */
  readonly required?: readonly Constraint[];
  /** The names of its upgrades. */
  readonly upgrades: readonly string[];
  readonly codecs?: readonly CustomCodec[];
  /** The ids of the tables that its projections write, or that earlier ones wrote last. */
  readonly derived?: readonly string[];
  /** For each of its projections and of the removed ones: the ids of the event types that the rows have folded. */
  readonly folds?: readonly (readonly [projection: string, version: number, events: readonly string[]])[];
  /** For such a projection: the retired fields of events that its rows were built without, if there are any. */
  readonly builtWithout?: readonly (readonly [projection: string, version: number, fields: readonly string[]])[];
  /** Its projections, for tools that read the log without the program. */
  readonly projections?: readonly NotedProjection[];
  /** The names in `repeats`, for this release and each earlier one that had others. */
  readonly repeats?: readonly (readonly string[])[];
  readonly steps?: readonly RecordedSteps[] | undefined;
}

/** A projection, with the names of the tables that it writes, and of the tables and event types that it reads. */
export interface NotedProjection {
  readonly name: string;
  readonly tables: readonly string[];
  readonly sources: readonly string[];
  readonly events: readonly string[];
}

/** The `migrate` steps of a table or an event type. */
export interface RecordedSteps {
  readonly kind: 'tables' | 'events';
  /** The name of the table or event type. */
  readonly root: string;
  /** A digest of the source text of the steps to versions 2, 3 …, in order. */
  readonly digests: readonly string[];
}

/** The name of the codec of a field whose stored shape is `plain`. */
export interface CustomCodec {
  readonly kind: 'tables' | 'events';
  /** The name of the table or event type. */
  readonly root: string;
  /** Such as `.address.zip`. */
  readonly path: string;
  readonly name: string;
}

/** A unique index or a reference, with the table and field names of the release that declared it. */
export interface Constraint {
  readonly table: string;
  readonly name: string;
  /** Empty if a function computes the keys. */
  readonly fields: readonly string[];
  /** For a unique index: what else decides which rows collide. Words, of which the first is its kind. */
  readonly rule?: string;
  /** For a reference: the table that it refers to. */
  readonly target?: string;
  /** True if stored rows may violate it. */
  readonly isLenient?: boolean;
}

/** Parses a writer note. Returns undefined if it is missing or malformed, since the data are readable without it. */
export function writerNoteFromJson(text: string | undefined): WriterNote | undefined {
  if (text === undefined) return undefined;
  const data = parseOrUndefined(text);
  const texts = t.array(t.string);
  const constraints = t.array(t.type({ table: t.string, name: t.string, fields: texts }));
  const kind = t.keyof({ tables: null, events: null });
  const codecs = t.array(t.type({ kind, root: t.string, path: t.string, name: t.string }));
  const steps = t.array(t.type({ kind, root: t.string, digests: texts }));
  const folds = t.array(t.tuple([t.string, t.number, texts]));
  const projections = t.array(t.type({ name: t.string, tables: texts, sources: texts, events: texts }));
  const repeats = t.array(texts);
  const carried = { derived: texts, folds, builtWithout: folds, repeats, required: constraints };
  const optional = t.partial({ codecs, steps, projections, ...carried });
  return t.intersection([t.type({ constraints, upgrades: texts }), optional]).is(data) ? data : undefined;
}

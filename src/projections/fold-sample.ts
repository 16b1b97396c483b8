import type { SchemaMapping } from '../codecs/evolution/schema-mapping.js';
import type { ResolvedDefinition } from '../codecs/schema-history/resolved-definition.js';
import { allFieldNodes, type FieldNode } from '../codecs/schema-history/field-node.js';
import type { Kind } from '../codecs/schema-history/schema-history.js';
import type { RowSchema } from '../codecs/schema/store-schema.js';
import type { AnyBatch } from '../log/batch.js';
import { erasesOf } from '../log/erasure/erasure-batch.js';
import { recordsProjection } from '../log/system-catalog/kinds.js';
import type { AnyFold, ProjectionDefinition } from './definition/projection.js';

/** The number of batches that each fold is tried on. */
const TRIES_PER_FOLD = 16;

/**
 * How reading converts stored rows. `none`: not at all, even if their type is wider now. `fields`: an input field was
 * removed or renamed. `values`: a migration or a default applies, so unchanged folds may give different rows.
 */
type Conversion = 'none' | 'fields' | 'values';

interface Step {
  readonly batch: AnyBatch;
  /** False if the batch is not folded, but only reverted to reach an older state. */
  readonly isTried: boolean;
  /** True if its input is read with other fields than it was written with. */
  readonly hasOtherFields: boolean;
}

/**
 * Chooses the recent batches on which the folds of a projection are tested. Going backwards, it stops at the first
 * batch for which even unchanged folds may not reproduce the stored rows.
 */
export class FoldSample {
  readonly definition: ProjectionDefinition;
  /** True if the sample needs no older batches. */
  isComplete = false;
  readonly #steps: Step[] = [];
  /** By table and by event type: how many batches its fold is tried on. */
  readonly #tries: Readonly<Record<Kind, Map<string, number>>>;
  /** The schema of the batch that was added last. */
  #mapping: SchemaMapping | undefined;
  #conversion: Conversion = 'none';

  constructor(definition: ProjectionDefinition) {
    const none = (folds: ReadonlyMap<string, AnyFold>) => new Map(Array.from(folds.keys(), (name) => [name, 0]));
    this.definition = definition;
    this.#tries = { tables: none(definition.changes), events: none(definition.events) };
  }

  /** The sampled batches: consecutive, newest first. */
  get steps(): readonly Step[] {
    return this.#steps.slice(0, this.#steps.findLastIndex(({ isTried }) => isTried) + 1);
  }

  /** Call with the batches from the head backwards. */
  add(batch: AnyBatch, mapping: SchemaMapping): void {
    this.isComplete ||= isBoundary(batch, this.definition);
    if (this.isComplete) return;
    if (mapping !== this.#mapping) this.#conversion = conversionOf(mapping, this.definition);
    this.#mapping = mapping;
    this.isComplete = this.#conversion === 'values';
    if (this.isComplete) return;
    const { tables, events } = this.#tries;
    const forTables = countTries(tables, (name) => batch.changes.some(({ table }) => table === name));
    const forEvents = countTries(events, (name) => batch.events.some(({ type }) => type === name));
    this.#steps.push({ batch, isTried: forTables || forEvents, hasOtherFields: this.#conversion === 'fields' });
    this.isComplete = [...tables.values(), ...events.values()].every((count) => count === TRIES_PER_FOLD);
  }
}

/** Counts a batch for the folds that have input in it and need more tries. Returns false if there are none. */
function countTries(tries: Map<string, number>, hasInput: (name: string) => boolean): boolean {
  const wanted = [...tries].filter(([name, count]) => count < TRIES_PER_FOLD && hasInput(name));
  for (const [name, count] of wanted) tries.set(name, count + 1);
  return wanted.length > 0;
}

/**
 * True for an erasure, which rewrites older batches, and for a batch that rebuilds the projection, misses it or changes
 * its dependencies. The first batch of a log records these too, but is folded like any other.
 */
function isBoundary(batch: AnyBatch, { name }: ProjectionDefinition): boolean {
  const { offset, sequences } = batch;
  if (sequences === undefined) return false;
  if (erasesOf(batch) !== undefined) return true;
  return offset > 1 && recordsProjection(sequences, name);
}

/** The strongest conversion that applies to the projection's tables, sources and events under a stored schema. */
function conversionOf(mapping: SchemaMapping, { tables, sources, events }: ProjectionDefinition): Conversion {
  const of = (kind: Kind, name: string): Conversion => {
    const named = (all: readonly RowSchema[] | undefined) => all?.find((one) => one.name === name);
    const stored = named(mapping.written[kind]);
    const now = named(mapping.current[kind])!;
    if (stored !== undefined)
      return rowConversion(mapping.asWritten(stored), mapping.asDefined(now), kind === 'tables' && tables.has(name));
    const isNewEvent = kind === 'events' && !mapping.written.events?.some((old) => mapping.eventOf(old.name) === now);
    return isNewEvent ? 'none' : 'values';
  };
  const all = [
    ...[...tables.keys(), ...sources.keys()].map((name) => of('tables', name)),
    ...[...events.keys()].map((name) => of('events', name)),
  ];
  return (['values', 'fields'] as const).find((one) => all.includes(one)) ?? 'none';
}

function rowConversion(written: ResolvedDefinition, defined: ResolvedDefinition, isOutput: boolean): Conversion {
  if (written.version !== defined.version || written.identity !== defined.identity) return 'values';
  const byPath = ({ root }: ResolvedDefinition) => new Map(allFieldNodes(root).map((one) => [one.path, one]));
  const old = byPath(written);
  const now = byPath(defined);
  // A required field with a default that was only renamed counts as a new one.
  const mayLack = (field: FieldNode | undefined): boolean =>
    field === undefined || (field.definitions.some(({ optional }) => optional) && !written.omitsOnPurpose(field));
  if ([...now.values()].some((one) => defined.defaultAt(one) !== undefined && mayLack(old.get(one.path))))
    return 'values';
  return !isOutput && [...old.keys()].some((path) => !now.has(path)) ? 'fields' : 'none';
}

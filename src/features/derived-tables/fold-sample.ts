import { isUnchanged } from '../../codecs/evolution/is-unchanged.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { PlacedDefinition } from '../../codecs/schema-history/placed-definition.js';
import type { Kind } from '../../codecs/schema-history/schema-history.js';
import type { RowSchema } from '../../codecs/schema/store-schema.js';
import type { AnyBatch } from '../../log/batch.js';
import { erasesOf } from '../../log/erasure-batch.js';
import { projectionSequences } from '../../txn/metadata/reserved-sequences.js';
import type { AnyFold, ProjectionDefinition } from './definition/projection.js';

/** The number of batches that each fold is tried on. */
const TRIES_PER_FOLD = 16;

interface Step {
  readonly batch: AnyBatch;
  /** False if it is only reverted, to reach the state of an older one. */
  readonly isTried: boolean;
}

/**
 * Chooses the batches that the folds of a projection are tried on. It ends at the first batch from which on unchanged
 * folds may give other rows than the stored ones.
 */
export class FoldSample {
  readonly definition: ProjectionDefinition;
  /** True if it needs no older batches. */
  isComplete = false;
  readonly #steps: Step[] = [];
  /** By table and by event type: how many batches its fold is tried on. */
  readonly #tries: Readonly<Record<Kind, Map<string, number>>>;
  /** The schema of the batch that was added last. */
  #mapping: SchemaMapping | undefined;

  constructor(definition: ProjectionDefinition) {
    const none = (folds: ReadonlyMap<string, AnyFold>) => new Map(Array.from(folds.keys(), (name) => [name, 0]));
    this.definition = definition;
    this.#tries = { tables: none(definition.changes), events: none(definition.events) };
  }

  /** Consecutive, newest first. */
  get steps(): readonly Step[] {
    return this.#steps.slice(0, this.#steps.findLastIndex(({ isTried }) => isTried) + 1);
  }

  /** Call with the batches from the head backwards. */
  add(batch: AnyBatch, mapping: SchemaMapping): void {
    this.isComplete ||= isBoundary(batch, this.definition);
    this.isComplete ||= mapping !== this.#mapping && !hasSameRows(mapping, this.definition);
    if (this.isComplete) return;
    this.#mapping = mapping;
    const { tables, events } = this.#tries;
    const forTables = countTries(tables, (name) => batch.changes.some(({ table }) => table === name));
    const forEvents = countTries(events, (name) => batch.events.some(({ type }) => type === name));
    this.#steps.push({ batch, isTried: forTables || forEvents });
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
  return offset > 1 && projectionSequences(name).some((sequence) => sequence in sequences);
}

/** True if the rows and events that the folds read and write are the same in a stored schema as in the present one. */
function hasSameRows(mapping: SchemaMapping, { tables, sources, events }: ProjectionDefinition): boolean {
  const isSame = (kind: Kind, name: string): boolean => {
    const named = (all: readonly RowSchema[] | undefined) => all?.find((one) => one.name === name);
    const stored = named(mapping.written[kind]);
    if (stored === undefined) return false;
    const written = mapping.asWritten(stored);
    const defined = mapping.asDefined(named(mapping.today[kind])!);
    return isUnchanged(written, withoutNewFields(defined, written));
  };
  return (
    [...tables.keys(), ...sources.keys()].every((name) => isSame('tables', name)) &&
    [...events.keys()].every((name) => isSame('events', name))
  );
}

/** Leaves out new fields without a default, which old rows do not get. A fold often changes together with one. */
function withoutNewFields(defined: PlacedDefinition, { row: old }: PlacedDefinition): PlacedDefinition {
  const { row, version, ids, identity, release, usedBy } = defined;
  if (row.kind !== 'record' || old.kind !== 'record') return defined;
  const fields = row.fields.filter(
    ({ name, fallback }) => fallback !== undefined || old.fields.some((field) => field.name === name),
  );
  return new PlacedDefinition({ row: { ...old, fields }, version, ids, identity, release, usedBy });
}

import type { Engine } from '../../engine/tables/engine.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Discontinuity, OffsetRange } from '../../log/history/archive.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { Listener } from '../../log/memory/feed.js';
import { missedEntry, projectionStatus, storedVersion } from '../../log/system-catalog/projection-versions.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Schemas } from '../building/stored-projections.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { Projector } from '../projector.js';
import { Boundaries } from './boundaries.js';
import { incompleteAt, IncompleteStates, type CheckTable, type IncompleteStatesParts } from './incomplete-states.js';
import { ProjectionGaps } from './projection-gaps.js';
import { leftOverError, mismatchError, refusalOf } from './refusals.js';
import { SeenBatches } from './seen-batches.js';
import { StaleRanges } from './stale-ranges.js';
import { TableShape } from './table-shape.js';

export interface ProjectionPastParts extends Pick<IncompleteStatesParts, 'log' | 'metadata'> {
  readonly retained: RetainedLog;
}

const NO_BOUNDARIES: ReadonlyMap<string, number> = new Map();

/** The offsets of two states. */
type States = readonly [from: number, to: number];

/**
 * Decides whether a projection's table can be read at an offset, and from which states a replay reaches its rows.
 * Recovery, followers and rebuilds report what they see, and every reader asks here.
 */
export class ProjectionPast {
  readonly #stale = new StaleRanges();
  readonly #projections: readonly ProjectionDefinition[];
  #gaps: ProjectionGaps;
  #seen: SeenBatches;
  /** The schema and the offset of the newest batch of another process. */
  #foreignSchema: SchemaMapping | undefined;
  #foreignHead = 0;
  #reloadedAt = 0;
  #parts!: ProjectionPastParts;
  #incomplete!: IncompleteStates;
  #boundaries: Boundaries | undefined;

  constructor(projections: readonly ProjectionDefinition[]) {
    this.#projections = projections;
    this.#gaps = new ProjectionGaps(projections);
    this.#seen = new SeenBatches(projections);
  }

  /** Call before any question about the past. Recovery reports facts earlier, when there is no store yet. */
  attach(parts: ProjectionPastParts): void {
    const check: CheckTable = (table, offset) => this.checkUpToDate(table, offset);
    this.#parts = parts;
    this.#incomplete = new IncompleteStates({ ...parts, projections: this.#projections, check });
  }

  /** Call for `projectionPast: 'recomputed'`, and add the result to the store's feed. */
  trackBoundaries(projector: Projector): Listener {
    const { retained: log, metadata } = this.#parts;
    const isReadable = (name: string): boolean => this.isUpToDate(name) && !this.staleAt(log.head).includes(name);
    this.#boundaries = new Boundaries({ log, metadata, projector, isReadable });
    return this.#boundaries;
  }

  // Facts from the log

  /** Records the schema of the batches from an offset on. Schemas and batches must come in the order of the log. */
  addSchema(written: StoreSchema, current: CurrentSchema, offset: number): void {
    if (this.#projections.length === 0) return;
    this.#foreignSchema = SchemaMapping.of(written, current);
    this.#seen.addSchema(this.#foreignSchema, offset);
    this.#gaps.addSchema(written, current, offset);
  }

  /** False if recovery may skip the batches up to the next schema. */
  get needsBatches(): boolean {
    return this.#gaps.awaitsRebuild || this.#seen.discontinuities.needsBatches;
  }

  /** Records a batch of another process. @param engine the store's tables, if it was just applied to them */
  addBatch(batch: AnyBatch, engine?: Engine): void {
    this.#foreignHead = batch.offset;
    // This process may have written the batch before it.
    if (this.#foreignSchema !== undefined) this.#seen.addSchema(this.#foreignSchema, batch.offset);
    this.#seen.addBatch(batch, engine);
    this.#gaps.addBatch(batch, this.#seen.mismatched);
  }

  /** Records a committed batch as written by this process, unless `addBatch` has got it. */
  addOwnBatch(batch: AnyBatch, schema: () => SchemaMapping): void {
    if (batch.offset <= this.#foreignHead) return;
    this.#seen.addSchema(schema(), batch.offset, 'own');
    this.#seen.addBatch(batch);
  }

  /** Records the schema of all states up to an offset, which is before the recorded batches. */
  addOlderSchema(written: StoreSchema, current: CurrentSchema, offset: number): void {
    this.#gaps.addOlderSchema(written, current, offset);
  }

  /** Records the schema of one state before the recorded batches. @param built projections that it has anyway */
  addOlderState(written: StoreSchema, current: CurrentSchema, offset: number, built: readonly string[] = []): void {
    this.#gaps.addOlderState(written, current, offset, built);
  }

  /** Records the projections that a snapshot lacks. The batches after it may all have a schema with their tables. */
  addSnapshot(sequences: ReadonlyMap<string, number>, offset: number): void {
    for (const { name } of this.#projections)
      if (projectionStatus(sequences, name) !== 'current') this.#gaps.open(name, offset);
  }

  /** Records the state at which recovery has ended. */
  addRecoveredState(schemas: Schemas, sequences: ReadonlyMap<string, number>, offset: number): void {
    if (this.#projections.length > 0) this.#seen.addWriter(SchemaMapping.of(schemas.written, schemas.current));
    this.#gaps.addMigrations(schemas, offset);
    this.#gaps.addRebuilds(sequences);
    this.#gaps.addConversions(sequences);
  }

  /** Records the state that precedes the next batches. */
  addState(sequences: ReadonlyMap<string, number>): void {
    this.#gaps.addState(sequences);
  }

  /** Records that another state has replaced the store's state and its history. */
  addRestore(sequences: ReadonlyMap<string, number>): void {
    this.#seen = new SeenBatches(this.#projections);
    this.#foreignHead = 0;
    this.#stale.clear();
    this.#gaps.reset();
    this.#gaps.addRebuilds(sequences);
  }

  /** Records that the store has read its log again. @param found the facts of that read; it takes them over */
  addReload(found: ProjectionPast, head: number): void {
    this.#gaps = found.#gaps;
    this.#seen = found.#seen;
    this.#foreignSchema = found.#foreignSchema;
    this.#foreignHead = head;
    this.#reloadedAt = head;
    this.#stale.clear();
  }

  /** Records that the batches after `head` were discarded. */
  rollBackTo(head: number): void {
    this.#gaps.rollBackTo(head);
  }

  // Facts from this process

  /** Records that the rows of a projection are out of date from an offset until its next rebuild. */
  addMissed(projection: string, from: number): void {
    this.#gaps.open(projection, from);
  }

  /** Records that all rows so far were folded from input that this release migrates. */
  addMigration(projection: string): void {
    this.#gaps.startMigration(projection);
  }

  /** Records that the rows at an offset are accepted without a rebuild, although their dependencies have changed. */
  addKeptRows(projection: string, offset: number): void {
    this.#gaps.endMigration(projection, offset);
  }

  addRebuild(projection: string, { offset, sequences }: Pick<AnyBatch, 'offset' | 'sequences'>): void {
    this.#seen.leftOverSince.delete(projection);
    this.#gaps.close(projection, offset);
    this.#gaps.endMigration(projection, offset);
    this.#gaps.addRebuilds(sequences);
  }

  /** Records whether a projection awaits a rebuild with the definitions of this process, from an offset on. */
  setStale(projection: ProjectionDefinition, offset: number, isStale: boolean): void {
    this.#stale.set(projection, offset, isStale);
  }

  /** Forgets all calls of `setStale`. */
  clearStale(): void {
    this.#stale.clear();
  }

  // Questions about the head

  /** True if a projection has neither missed batches nor unmigrated input. */
  isUpToDate(projection: string): boolean {
    return !this.hasMissedBatches(projection) && !this.isMigrating(projection);
  }

  hasMissedBatches(projection: string): boolean {
    return this.#gaps.isOpen(projection) || this.#seen.leftOverSince.has(projection);
  }

  /** The first batch that a projection has missed since it was last up to date; NaN if there is none. */
  firstMissed(projection: string): number {
    return this.#seen.leftOverSince.get(projection) ?? this.#gaps.openSince(projection);
  }

  /** True if other processes of this release may have other rows of a projection, so that its rebuild must be whole. */
  wasInterrupted(projection: string): boolean {
    return this.#seen.interruptions.has(projection) || this.#seen.mismatched.has(projection);
  }

  /** The sequences for a snapshot. It must not present rows as current that differ from those of their writer. */
  withMismatchesMarked(sequences: Sequences): Sequences {
    const marks = [...this.#seen.mismatched].flatMap((name) => {
      const version = storedVersion(sequences, name);
      return version === undefined ? [] : [missedEntry({ name, version })];
    });
    return marks.length === 0 ? sequences : new Map([...sequences, ...marks]);
  }

  /** The schemas of the releases that have interrupted a projection. */
  interruptionsOf(projection: string): Iterable<SchemaMapping> {
    return this.#seen.interruptions.get(projection) ?? [];
  }

  isMigrating(projection: string): boolean {
    return this.#gaps.isMigrating(projection);
  }

  /** True if any projection awaits a rebuild with the definitions of this process. */
  get hasStale(): boolean {
    return this.#stale.hasOpenRange;
  }

  // Questions about a state

  /** By table: the offset before which readers must fold it again. Empty if the past is read as it was recorded. */
  get boundaries(): ReadonlyMap<string, number> {
    return this.#boundaries?.byTable ?? NO_BOUNDARIES;
  }

  /** All checks, for a view that is opened now. Later erasures do not change it: the view keeps what it shows. */
  tableCheck(): CheckTable {
    return this.#incomplete.tableCheck();
  }

  /** Like `tableCheck`, but accepts a state that lacks erased rows. @throws `ProjectionStale` */
  checkUpToDate(table: string, offset: number): void {
    if (this.#seen.mismatched.size > 0) this.#checkMatches(table, offset);
    this.#stale.check(table, offset);
    this.#gaps.check(table, offset);
    // Earlier states are reconstructed, but the head is always read from memory.
    if (this.#seen.leftOverSince.size === 0 || offset < this.#parts.retained.head) return;
    const projection = this.#ownerOf(table);
    if (projection !== undefined && this.#seen.leftOverSince.has(projection))
      throw leftOverError(table, projection, offset);
  }

  #checkMatches(table: string, offset: number): void {
    const projection = this.#ownerOf(table);
    if (projection === undefined || !this.#seen.mismatched.has(projection)) return;
    if (offset >= this.#gaps.openSince(projection)) throw mismatchError(table, projection, offset);
  }

  /** True if views show the recorded rows of a table at an offset, provided that those can be reconstructed. */
  isRecorded(table: string, offset: number): boolean {
    return offset >= (this.boundaries.get(table) ?? 0) && refusalOf(this.tableCheck(), table, offset) === undefined;
  }

  /** The first offset of each known period in which a projection was missing or stale, in any order. */
  startsOfGaps(projection: string): readonly number[] {
    return [...this.#gaps.startsOf(projection), ...this.#stale.startsOf(projection)];
  }

  #ownerOf(table: string): string | undefined {
    return this.#projections.find(({ tables }) => tables.has(table))?.name;
  }

  /** @throws `ProjectionStale` if the table belongs to one of the projections of `staleAt` */
  checkNotStale(table: string, offset: number): void {
    this.#stale.check(table, offset);
  }

  /** The projections that awaited a rebuild with the definitions of this process at an offset. */
  staleAt(offset: number): readonly string[] {
    return this.#stale.staleAt(offset);
  }

  /** True if an erasure has removed rows of a projection from the state at an offset. */
  isIncomplete(projection: string, offset: number): boolean {
    return this.#incomplete.has(projection, offset);
  }

  /** Like `isIncomplete`, for a table. It is false for one that belongs to no projection. */
  lacksRows(table: string, offset: number): boolean {
    const projection = this.#ownerOf(table);
    return projection !== undefined && this.isIncomplete(projection, offset);
  }

  /** The projections that are incomplete at an offset, defined or not, each with its next complete state. */
  incompleteAt(offset: number): ReadonlyMap<string, number> {
    return incompleteAt(this.#parts.metadata.sequences, offset);
  }

  /** Like `isIncomplete`, for any state of a range. */
  isIncompleteWithin(projection: string, states: OffsetRange): boolean {
    return this.#incomplete.hasWithin(projection, states);
  }

  /** True if the deletions from a table in a batch only mark where an erasure has removed versions of rows. */
  hasRemovals(table: string, offset: number): boolean {
    return this.#incomplete.hasRemovals(table, offset);
  }

  // Questions about a replay

  /** The offset of the last reload, or 0. The discontinuities up to there may be unknown. */
  get reloadedAt(): number {
    return this.#reloadedAt;
  }

  /** The schema that a batch was written with; undefined if that is not known. */
  *schemaAt(offset: number, pacer: Pacer): Steps<SchemaMapping | undefined> {
    const { archive } = this.#parts.retained;
    return this.#seen.schemaAt(offset) ?? (archive && (yield* archive.schemaAt(offset, pacer)));
  }

  /** What makes tables wrong in the state that the store's row versions have for an offset. */
  obstaclesInMemory(offset: number): readonly Discontinuity[] {
    // Rows before a boundary are never read, and one definition has written those after it.
    return this.#boundaries === undefined ? this.#seen.obstaclesInMemory(offset) : [];
  }

  /** True if a past state must be reconstructed even while its row versions are in memory. */
  isWrongInMemory(offset: number): boolean {
    return offset < this.#parts.retained.head && this.obstaclesInMemory(offset).length > 0;
  }

  /** True if a snapshot lacks recorded rows or values, because another release than the state's writer saved it. */
  *isLossy(snapshot: SchemaMapping, offset: number, pacer: Pacer): Steps<boolean> {
    for (const table of this.#projections.flatMap(({ tables }) => [...tables.keys()])) {
      const saved = TableShape.of(snapshot, table);
      if (saved === undefined || saved.isCurrent || !this.isRecorded(table, offset)) continue;
      const schema = yield* this.schemaAt(offset, pacer);
      const recorded = schema && TableShape.of(schema, table);
      if (recorded?.isReadable === true && !saved.preserves(recorded)) return true;
    }
    return false;
  }

  /** The discontinuities on the way from one state to another, in any order. @param tables default: all */
  *discontinuitiesBetween(states: States, pacer: Pacer, tables?: readonly string[]): Steps<readonly Discontinuity[]> {
    const { archive, memory } = this.#parts.retained;
    const range = { from: Math.min(...states) + 1, to: Math.max(...states) };
    if (range.from > range.to) return [];
    const { boundaries } = this;
    // After a boundary, one definition has written every batch, so nothing has to be inferred.
    const isUncertain = (table: string): boolean => range.from <= (boundaries.get(table) ?? Infinity);
    const older = archive && (yield* archive.discontinuities(range, pacer, tables?.filter(isUncertain)));
    const inferred = [...(older ?? []), ...this.#seen.discontinuities.all];
    const found = inferred.filter(({ table }) => isUncertain(table));
    const all = [...found, ...(this.#boundaries?.discontinuities ?? [])].filter(
      ({ offset, table }) => range.from <= offset && offset <= range.to && tables?.includes(table) !== false,
    );
    // A field that was removed without a rebuild is missing only from the old rows in the changes.
    if (states[0] < states[1]) return all.filter(({ fields, allowsForward }) => !allowsForward || fields === undefined);
    // In the batches in memory, `before` is this store's row, which can differ from the writer's.
    const inOldRows = states[0] >= memory.floor ? this.obstaclesInMemory(states[1]) : [];
    return [...all, ...inOldRows.filter(({ table }) => tables?.includes(table) !== false)];
  }

  /** The discontinuities that make a replay from one state to another give wrong rows. @param tables default: all */
  *replayObstacles([from, to]: States, pacer: Pacer, tables?: readonly string[]): Steps<readonly Discontinuity[]> {
    const all = yield* this.discontinuitiesBetween([from, to], pacer, tables);
    return from > to ? all : all.filter(({ allowsForward }) => !allowsForward);
  }
}

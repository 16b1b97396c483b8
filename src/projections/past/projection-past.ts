import type { Engine } from '../../engine/tables/engine.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { AnyBatch } from '../../log/batch.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { Listener } from '../../log/memory/feed.js';
import { projectionStatus } from '../../log/system-catalog/projection-versions.js';
import type { MemoirError } from '../../platform/errors.js';
import type { Schemas } from '../building/stored-projections.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { Projector } from '../projector.js';
import { Boundaries } from './boundaries.js';
import { HeadStatus } from './head-status.js';
import { IncompleteStates, type IncompleteStatesParts } from './incomplete-states.js';
import { ProjectionGaps } from './projection-gaps.js';
import { leftOverError, mismatchError, ownerOf, refusalOf, type CheckTable } from './refusals.js';
import { Replays } from './replays.js';
import { SeenBatches } from './seen-batches.js';
import { StaleRanges } from './stale-ranges.js';

export interface ProjectionPastParts extends Pick<IncompleteStatesParts, 'log' | 'metadata'> {
  readonly retained: RetainedLog;
  readonly retention: { readonly oldestInMemory: number };
}

/** The store's row versions, a replay from another state, a new fold, or the `ProjectionStale` that refuses a table. */
export type Source = 'memory' | 'replay' | 'fold' | MemoirError;

/** Returns the check of a new view, given the check that the view would have otherwise. */
type Restriction = (check: CheckTable) => CheckTable;

const NO_BOUNDARIES: ReadonlyMap<string, number> = new Map();

/** Recovery, followers and rebuilds report here what they see of projections, and readers ask `sourceOf`. */
export class ProjectionPast {
  /** For writers and rebuilds. */
  readonly atHead = new HeadStatus(
    () => this.#gaps,
    () => this.#seen,
  );
  readonly stale = new StaleRanges();
  /** For readers of changes, in which erased rows look like deletions. */
  incomplete!: IncompleteStates;
  /** For the code that carries out a replay. */
  replays!: Replays;
  readonly #restrictions: Restriction[] = [];
  readonly #projections: readonly ProjectionDefinition[];
  #gaps: ProjectionGaps;
  #seen: SeenBatches;
  /** The schema and the offset of the newest batch of another process. */
  #foreignSchema: SchemaMapping | undefined;
  #foreignHead = 0;
  #parts!: ProjectionPastParts;
  #boundaries: Boundaries | undefined;

  constructor(projections: readonly ProjectionDefinition[]) {
    this.#projections = projections;
    this.#gaps = new ProjectionGaps(projections);
    this.#seen = new SeenBatches(projections);
  }

  /** Call before any question about the past. Recovery reports facts earlier, when there is no store yet. */
  attach(parts: ProjectionPastParts): void {
    const check: CheckTable = (table, offset) => this.checkUpToDate(table, offset);
    const projections = this.#projections;
    this.#parts = parts;
    this.incomplete = new IncompleteStates({ ...parts, projections, check });
    this.replays = new Replays({
      retained: parts.retained,
      projections,
      incomplete: this.incomplete,
      seen: () => this.#seen,
      boundaries: () => this.#boundaries,
    });
  }

  /** Call for `projectionPast: 'recomputed'`, and add the result to the store's feed. */
  trackBoundaries(projector: Projector): Listener {
    const { retained: log, metadata } = this.#parts;
    const isReadable = (name: string): boolean =>
      this.atHead.isUpToDate(name) && !this.stale.at(log.head).includes(name);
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
    this.stale.clear();
    this.#gaps.reset();
    this.#gaps.addRebuilds(sequences);
  }

  /** Records that the store has read its log again. @param found the facts of that read; it takes them over */
  addReload(found: ProjectionPast, head: number): void {
    this.#gaps = found.#gaps;
    this.#seen = found.#seen;
    this.#foreignSchema = found.#foreignSchema;
    this.#foreignHead = head;
    this.replays.reloadedAt = head;
    this.stale.clear();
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

  /** Records that no recorded state of a projection can be trusted, because other folds have written them. */
  addOtherFolds(projection: string): void {
    this.#boundaries?.exclude(projection);
  }

  addRebuild(projection: string, { offset, sequences }: Pick<AnyBatch, 'offset' | 'sequences'>): void {
    this.#seen.leftOverSince.delete(projection);
    this.#gaps.close(projection, offset);
    this.#gaps.endMigration(projection, offset);
    this.#gaps.addRebuilds(sequences);
  }

  // The answer for readers

  /**
   * Where a reader gets a table at an offset. Without a table: where it gets the recorded rows of the whole state.
   *
   * @param boundary for a reader that has fixed its boundaries; default: that of `boundaries`
   */
  sourceOf(offset: number): 'memory' | 'replay';
  sourceOf(offset: number, table: string, boundary?: number): Source;
  sourceOf(offset: number, table?: string, boundary?: number): Source {
    if (table !== undefined) {
      if (offset < (boundary ?? this.boundaries.get(table) ?? 0)) return 'fold';
      const refusal = refusalOf(this.tableCheck(), table, offset);
      if (refusal !== undefined) return refusal;
    }
    const { retained, retention } = this.#parts;
    if (offset < retention.oldestInMemory) return 'replay';
    return offset < retained.head && this.replays.obstaclesInMemory(offset).length > 0 ? 'replay' : 'memory';
  }

  /** By table: the offset before which its source is a fold. Empty if the past is read as it was recorded. */
  get boundaries(): ReadonlyMap<string, number> {
    return this.#boundaries?.byTable ?? NO_BOUNDARIES;
  }

  /** Throws the refusals of `sourceOf`, for a view that is opened now. Later erasures and restrictions do not count. */
  tableCheck(): CheckTable {
    let check = this.incomplete.tableCheck();
    for (const restriction of this.#restrictions) check = restriction(check);
    return check;
  }

  /** Makes `sourceOf` and new views refuse more. */
  restrict(restriction: Restriction): void {
    this.#restrictions.push(restriction);
  }

  /** The refusals without restrictions, and without those for erased rows. @throws `ProjectionStale` */
  checkUpToDate(table: string, offset: number): void {
    const { mismatched, leftOverSince } = this.#seen;
    const projection = mismatched.size + leftOverSince.size === 0 ? undefined : ownerOf(this.#projections, table);
    if (projection !== undefined && mismatched.has(projection) && offset >= this.#gaps.openSince(projection))
      throw mismatchError(table, projection, offset);
    this.stale.check(table, offset);
    this.#gaps.check(table, offset);
    // Earlier states are reconstructed, but the head is always read from memory.
    if (projection !== undefined && leftOverSince.has(projection) && offset >= this.#parts.retained.head)
      throw leftOverError(table, projection, offset);
  }

  /** The first offset of each known period in which a projection was missing or stale, in any order. */
  startsOfGaps(projection: string): readonly number[] {
    return [...this.#gaps.startsOf(projection), ...this.stale.startsOf(projection)];
  }
}

import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { canReadTable } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { AnyBatch } from '../../log/batch.js';
import { validSince } from '../../log/system-catalog/projection-dependencies.js';
import { isCurrentIn, projectionStatus } from '../../log/system-catalog/projection-versions.js';
import type { AnySequences } from '../../log/system-catalog/sequences.js';
import { hasInput, type ProjectionDefinition } from '../definition/projection.js';
import { derivedTablesOf } from '../building/projection-versions.js';
import { hasMigratedInput, type Schemas } from '../building/stored-projections.js';
import { outdatedError, REBUILD_HINT } from './refusals.js';

interface Gap {
  readonly from: number;
  /** Infinity until the projection is rebuilt. */
  to: number;
  /** True if later states have not been inspected, so the gap may extend past `to`. */
  readonly mayBeLonger?: true;
}

/**
 * The offsets at which the tables of a projection are missing or out of date, because a program without the projection
 * wrote the batches, or because what it depends on has changed since.
 */
export class ProjectionGaps {
  readonly #projections: readonly ProjectionDefinition[];
  /** The gaps of each projection, in ascending order. */
  readonly #gaps = new Map<string, Gap[]>();
  /** The projections whose tables are missing from the schema of the last `addSchema`. */
  #missing: readonly string[] = [];
  /** By projection: the newest offset at which a schema without its tables begins. */
  readonly #lastMissing = new Map<string, number>();
  #isFirst = true;
  /** By projection: the first offset whose tables fit its dependencies; Infinity until a migrated one is rebuilt. */
  readonly #validFrom = new Map<string, number>();

  constructor(projections: readonly ProjectionDefinition[]) {
    this.#projections = projections;
  }

  /** Records the schema of the batches from an offset on, in the order of their offsets. */
  addSchema(written: StoreSchema, current: CurrentSchema, offset: number): void {
    this.#missing = this.#missingIn(written, current);
    // What came before the oldest batch is unknown, so the gap may be longer.
    for (const name of this.#missing) this.open(name, this.#isFirst ? 0 : offset);
    for (const name of this.#missing) this.#lastMissing.set(name, offset);
    this.#isFirst = false;
    this.addMigrations({ written, current }, offset);
  }

  /**
   * Records the schema of a batch older than all recorded ones. A table that the schema lacks counts as missing up to
   * that batch.
   */
  addOlderSchema(written: StoreSchema, current: CurrentSchema, offset: number): void {
    for (const name of this.#missingIn(written, current)) {
      const others = this.#gaps.get(name)?.filter(({ to }) => to > offset) ?? [];
      if (others[0]?.from !== 0) this.#gaps.set(name, [{ from: 0, to: offset }, ...others]);
    }
  }

  /** Records the schema of one state before those that were recorded. It says nothing about its neighbours. */
  addOlderState(written: StoreSchema, current: CurrentSchema, offset: number, built: readonly string[]): void {
    for (const name of this.#missingIn(written, current)) {
      if (built.includes(name)) continue;
      const gaps = this.#gaps.getOrInsertComputed(name, () => []);
      const place = gaps.findLastIndex(({ from }) => from <= offset);
      const before = gaps[place];
      if (before === undefined || before.to < offset - 1)
        gaps.splice(place + 1, 0, { from: offset, to: offset, mayBeLonger: true });
      else before.to = Math.max(before.to, offset);
    }
  }

  #missingIn(written: StoreSchema, current: CurrentSchema): readonly string[] {
    const mapping = SchemaMapping.of(written, current);
    return this.#projections
      .filter((one) => !derivedTablesOf(one, this.#projections).every((table) => canReadTable(mapping, table)))
      .map(({ name }) => name);
  }

  /** True if the newest schema has the tables of a projection again, but no batch has rebuilt them yet. */
  get awaitsRebuild(): boolean {
    return this.#projections.some(({ name }) => this.isOpen(name) && !this.#missing.includes(name));
  }

  /** Records whether the input of the states from an offset on is migrated when it is read. */
  addMigrations(schemas: Schemas, offset: number): void {
    for (const projection of this.#projections) {
      if (hasMigratedInput(projection, schemas)) this.startMigration(projection.name);
      else this.endMigration(projection.name, offset);
    }
  }

  /** Marks all states so far as stale, because their tables were folded from unmigrated input. */
  startMigration(projection: string): void {
    this.#validFrom.set(projection, Infinity);
  }

  endMigration(projection: string, from: number): void {
    if (this.isMigrating(projection)) this.#validFrom.set(projection, from);
  }

  startsOf(projection: string): readonly number[] {
    return this.#gaps.get(projection)?.map(({ from }) => from) ?? [];
  }

  isMigrating(projection: string): boolean {
    return this.#validFrom.get(projection) === Infinity;
  }

  /** Reads from a state or a batch when each projection was last rebuilt for a change of its dependencies. */
  addRebuilds(sequences: AnySequences): void {
    for (const { name } of this.#projections) {
      const since = validSince(sequences, name);
      if (since !== undefined) this.#validFrom.set(name, Math.max(since, this.#validFrom.get(name) ?? 0));
    }
  }

  /** Closes the gaps that end with a rebuild without a batch, as when a node converts its state. */
  addConversions(sequences: ReadonlyMap<string, number>): void {
    for (const { name, version } of this.#projections) {
      const since = validSince(sequences, name) ?? -1;
      if (!isCurrentIn(sequences, { name, version })) continue;
      // A converted state has the new schema one offset before the first batch with that schema.
      if (since > 0 && this.#validFrom.get(name) === since + 1) this.#validFrom.set(name, since);
      if (since >= (this.#lastMissing.get(name) ?? Infinity)) this.close(name, since);
    }
  }

  /**
   * Updates the gaps. A batch with a projection's version has its rebuilt tables, unless it marks them as missed.
   *
   * @param mismatched the projections whose rebuild has not given this process the writer's rows
   */
  addBatch(batch: AnyBatch, mismatched: ReadonlySet<string>): void {
    const { offset, sequences } = batch;
    if (sequences === undefined && this.#missing.length === 0) return;
    this.addRebuilds(sequences);
    for (const projection of this.#projections) {
      const { name } = projection;
      const status = sequences && projectionStatus(sequences, name);
      const isMissing = this.#missing.includes(name);
      if (status !== undefined) {
        if (status === 'missed' || isMissing || mismatched.has(name)) this.open(name, offset);
        else this.close(name, offset);
        // This rebuild's rows are unusable. Keep `addConversions` from treating it as a rebuild without a batch.
        if (mismatched.has(name) || (isMissing && validSince(sequences, name) === offset))
          this.#lastMissing.set(name, offset + 1);
      } else if (isMissing) {
        if (hasInput(projection, batch)) this.open(name, offset);
        // Remove the gap that `addSchema` opened: the projection has not missed any input yet.
        else if (this.openSince(name) === offset) this.#gaps.get(name)!.pop();
      }
    }
  }

  /** Records the state that precedes the next batches, so that a gap in them starts at its own offset, not at 0. */
  addState(sequences: ReadonlyMap<string, number>): void {
    this.#isFirst = false;
    // Start the gap at 0, because the first batch that the projection has missed is unknown.
    for (const { name } of this.#projections)
      if (projectionStatus(sequences, name) === 'missed' && !this.isOpen(name)) this.open(name, 0);
  }

  /** Reopens the gaps that were closed after `head`, because those batches were discarded. */
  rollBackTo(head: number): void {
    for (const gaps of this.#gaps.values()) {
      const first = gaps.findIndex(({ to }) => to >= head);
      if (first < 0) continue;
      gaps.length = first + 1;
      gaps[first]!.to = Infinity;
    }
  }

  /** True if the newest batch was written without the projection. */
  isOpen(projection: string): boolean {
    return this.#gaps.get(projection)?.at(-1)?.to === Infinity;
  }

  /** The offset at which the open gap begins; NaN if there is none. */
  openSince(projection: string): number {
    return this.isOpen(projection) ? this.#gaps.get(projection)!.at(-1)!.from : NaN;
  }

  open(projection: string, from: number): void {
    const gaps = this.#gaps.get(projection) ?? [];
    const last = gaps.at(-1);
    // Merge with the previous gap if no valid state lies between them.
    if (last !== undefined && last.to >= from - 1) last.to = Infinity;
    else this.#gaps.set(projection, [...gaps, { from, to: Infinity }]);
  }

  /** Closes a projection's open gap: its tables are up to date from the offset `from` on. */
  close(projection: string, from: number): void {
    if (this.isOpen(projection)) this.#gaps.get(projection)!.at(-1)!.to = from - 1;
  }

  /** Forgets all gaps. Call it when the state has been replaced by one without gaps. */
  reset(): void {
    this.#gaps.clear();
    this.#validFrom.clear();
  }

  /** @throws `ProjectionStale` if the table belongs to a projection that is out of date at this offset */
  check(table: string, offset: number): void {
    if (this.#gaps.size + this.#validFrom.size === 0) return;
    const owner = this.#projections.find(({ tables }) => tables.has(table));
    const projection = owner?.name;
    // Batches lack the changes of a source that cannot be read, so `addBatch` does not see that this input was missed.
    if (owner !== undefined && this.#missing.includes(owner.name) && offset >= this.#lastMissing.get(owner.name)!)
      for (const source of owner.sources.keys()) this.check(source, offset);
    const gap = this.#gaps.get(projection!)?.find(({ from, to }) => from <= offset && offset <= to);
    const first = Math.max((gap?.to ?? -1) + 1, this.#validFrom.get(projection!) ?? 0);
    if (offset >= first) return;
    const cause =
      gap === undefined
        ? 'a later release has changed the input or the definition of'
        : 'its batch was written without';
    const where = gap?.mayBeLonger ? 'a later offset, when the projection was built' : `offset ${first} or later`;
    const hint = first === Infinity ? REBUILD_HINT : `read it at ${where}`;
    throw outdatedError(table, projection!, offset, `${cause} the projection ${projection}: ${hint}`);
  }
}

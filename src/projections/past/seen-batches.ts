import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Discontinuity } from '../../log/history/archive.js';
import { projectionStatus } from '../../log/system-catalog/projection-versions.js';
import { binarySearch } from '../../platform/collections/binary-search.js';
import { rebuiltBy } from '../building/projection-versions.js';
import { hasWritersRows, wholeTablesOf } from '../building/whole-rebuild.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { Discontinuities, insertedRows } from './discontinuities.js';
import { hasInterrupted, TableShape } from './table-shape.js';

/** A discontinuity that the store's own tables have crossed, and the first state that it no longer affects. */
interface Crossing {
  readonly obstacle: Discontinuity;
  until: number;
}

/**
 * The schemas and discontinuities of the batches that a store has loaded, received or written. Applying the batches of
 * another release is a replay, too, so the row versions in memory can differ from the rows that their writer had.
 */
export class SeenBatches {
  readonly discontinuities: Discontinuities;
  /** By projection: the rebuild since which the head has rows that the writer has ignored. */
  readonly leftOverSince = new Map<string, number>();
  /** By projection: the schemas after which its rows may differ between processes, until this release rebuilds it. */
  readonly interruptions = new Map<string, Set<SchemaMapping>>();
  /** The projections that have other rows here than the checksum of a rebuild says. */
  readonly mismatched = new Set<string>();
  readonly #projections: readonly ProjectionDefinition[];
  readonly #schemas: { readonly from: number; readonly schema: SchemaMapping }[] = [];
  readonly #crossings: Crossing[] = [];

  constructor(projections: readonly ProjectionDefinition[]) {
    this.#projections = projections;
    this.discontinuities = new Discontinuities(projections);
  }

  /** Records the schema of the batches from an offset on. */
  addSchema(schema: SchemaMapping, from: number, writer: 'own' | 'foreign' = 'foreign'): void {
    if (this.#schemas.at(-1)?.schema === schema) return;
    this.#schemas.push({ from, schema });
    this.addWriter(schema);
    this.discontinuities.addSchema(schema, from, writer === 'own' ? this.obstaclesInMemory(from - 1) : undefined);
    // A writer with the current definition has recovered the same rows as this store.
    this.#endCrossings((table) => TableShape.of(schema, table)?.isCurrent === true, from);
  }

  /** Records that a release with this schema has written after the rebuilds that were seen so far. */
  addWriter(schema: SchemaMapping): void {
    for (const { name, tables } of this.#projections)
      if ([...tables.keys()].some((table) => hasInterrupted(schema, table)))
        this.interruptions.getOrInsertComputed(name, () => new Set()).add(schema);
  }

  /** @param engine the store's tables, if the batch is from another process and was just applied to them */
  addBatch(batch: AnyBatch, engine?: Engine): void {
    const { offset, sequences, changes } = batch;
    if (sequences !== undefined) this.#addRebuilds(sequences, offset);
    if (sequences !== undefined) this.#compareRows(batch, engine);
    if (!this.discontinuities.needsBatches) return;
    const restarted = this.discontinuities.restartedBy(batch);
    this.discontinuities.addBatch(batch);
    if (engine === undefined) return;
    this.#addCrossings(offset);
    const whole = wholeTablesOf(batch);
    this.#endCrossings((table) => whole.includes(table), offset);
    for (const { projection, table } of restarted) {
      if (whole.includes(table)) continue;
      const hasOnlyNewRows = insertedRows(changes, table) === engine.tables.get(table)!.rowCountAt(Infinity);
      if (hasOnlyNewRows) this.#endCrossings((name) => name === table, offset);
      else this.leftOverSince.set(projection, offset);
    }
  }

  /** Undefined before the first batch that was seen. */
  schemaAt(offset: number): SchemaMapping | undefined {
    const schemas = this.#schemas;
    return schemas[binarySearch(0, schemas.length, (i) => schemas[i]!.from > offset) - 1]?.schema;
  }

  /** What makes readable tables wrong in the state that the store's row versions have for an offset. */
  obstaclesInMemory(offset: number): readonly Discontinuity[] {
    return this.#crossings
      .filter(({ obstacle, until }) => obstacle.offset <= offset && offset < until)
      .map(({ obstacle }) => obstacle)
      .filter(({ table }) => this.#shapeAt(table, offset)?.isReadable === true);
  }

  #addRebuilds(sequences: Readonly<Record<string, number>>, offset: number): void {
    for (const { name, tables } of this.#projections) {
      if (projectionStatus(sequences, name) !== 'current') continue;
      this.leftOverSince.delete(name);
      const schema = this.schemaAt(offset);
      const isOwnTable = (table: string) => schema !== undefined && TableShape.of(schema, table)?.isCurrent === true;
      if ([...tables.keys()].every(isOwnTable)) this.interruptions.delete(name);
    }
  }

  /** A rebuild that lists only changed rows does not end a mismatch, unless this process has written it. */
  #compareRows(batch: AnyBatch, engine: Engine | undefined): void {
    const rebuilt = this.#projections.find(({ name }) => name === rebuiltBy(batch));
    if (rebuilt === undefined) return;
    const isEqual = engine === undefined || hasWritersRows(rebuilt, engine, batch);
    if (isEqual === true) this.mismatched.delete(rebuilt.name);
    else if (isEqual === false) this.mismatched.add(rebuilt.name);
  }

  #addCrossings(offset: number): void {
    const { all } = this.discontinuities;
    for (const obstacle of all.slice(all.findLastIndex((one) => one.offset < offset) + 1))
      if (!obstacle.allowsForward && this.#shapeAt(obstacle.table, offset)?.isCurrent !== true)
        this.#crossings.push({ obstacle, until: Infinity });
  }

  #endCrossings(isRight: (table: string) => boolean, offset: number): void {
    for (const crossing of this.#crossings)
      if (crossing.until === Infinity && isRight(crossing.obstacle.table)) crossing.until = offset;
  }

  #shapeAt(table: string, offset: number): TableShape | undefined {
    return TableShape.of(this.schemaAt(offset)!, table);
  }
}

import type { AnyBatch } from '../../log/batch.js';
import type { Discontinuity } from '../../log/history/archive.js';
import type { Listener } from '../../log/memory/feed.js';
import { incompleteRanges } from '../../log/system-catalog/incomplete-ranges.js';
import { recordsProjection } from '../../log/system-catalog/kinds.js';
import { validSince } from '../../log/system-catalog/projection-dependencies.js';
import { isCurrentIn } from '../../log/system-catalog/projection-versions.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import type { DependencyRecord } from '../building/dependency-record.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { Projector } from '../projector.js';

export interface BoundaryParts {
  readonly log: { readonly head: number };
  readonly metadata: { readonly sequences: Sequences };
  readonly projector: Projector;
  /** True if the recorded rows of a projection can be read at the head. */
  readonly isReadable: (projection: string) => boolean;
}

/**
 * Finds the first state whose recorded rows are those of today's definition, for each projection. See
 * docs/design/the-past.md#the-recomputed-past.
 */
export class Boundaries implements Listener {
  readonly #parts: BoundaryParts;
  /** The offset of the state that the store has loaded. */
  #loaded: number;
  /** By projection: the last batch since then that has changed its version or dependencies. */
  readonly #lastChanged = new Map<string, number>();
  readonly #excluded = new Set<string>();
  #known: { readonly head: number; readonly byTable: ReadonlyMap<string, number> } | undefined;

  constructor(parts: BoundaryParts) {
    this.#parts = parts;
    this.#loaded = parts.log.head;
  }

  /** The boundary of each table of a projection. It is Infinity while the projection is stale. */
  get byTable(): ReadonlyMap<string, number> {
    const { head } = this.#parts.log;
    if (this.#known?.head !== head) this.#known = { head, byTable: this.#find() };
    return this.#known.byTable;
  }

  /** No replay of recorded rows may cross a boundary. */
  get discontinuities(): readonly Discontinuity[] {
    const { byTable } = this;
    return this.#parts.projector.definitions.flatMap(({ name: projection, tables }) =>
      Array.from(tables.keys(), (table) => ({ projection, table, offset: byTable.get(table)!, allowsForward: false })),
    );
  }

  /** Makes the boundary of a projection Infinity. */
  exclude(projection: string): void {
    this.#excluded.add(projection);
    this.#known = undefined;
  }

  deliver({ offset, sequences }: AnyBatch): void {
    if (sequences === undefined) return;
    for (const { definition } of this.#parts.projector.recordsAt(offset))
      if (recordsProjection(sequences, definition.name)) this.#lastChanged.set(definition.name, offset);
    this.#known = undefined;
  }

  reset(): void {
    this.#loaded = this.#parts.log.head;
    this.#lastChanged.clear();
    this.#known = undefined;
  }

  #find(): ReadonlyMap<string, number> {
    const { projector, metadata, log } = this.#parts;
    const erased = incompleteRanges(metadata.sequences);
    const byTable = new Map<string, number>();
    // Each projection comes after those that it reads.
    for (const { definition, record } of projector.recordsAt(log.head)) {
      let boundary = this.#lastChange(definition, record);
      for (const source of definition.sources.keys()) boundary = Math.max(boundary, byTable.get(source) ?? 0);
      for (const { projection, to } of erased)
        if (projection === definition.name) boundary = Math.max(boundary, to + 1);
      for (const table of definition.tables.keys()) byTable.set(table, boundary);
    }
    return byTable;
  }

  /** The last build or change of shape. If the log does not record it, the oldest state that cannot precede one. */
  #lastChange(definition: ProjectionDefinition, record: DependencyRecord): number {
    const { metadata, log, isReadable } = this.#parts;
    const { sequences } = metadata;
    if (log.head === 0) return 0;
    if (this.#excluded.has(definition.name)) return Infinity;
    const change = record.changeSince(sequences);
    if (!isCurrentIn(sequences, definition) || change?.forbidsUse === true || !isReadable(definition.name))
      return Infinity;
    const stored = change === undefined ? record.boundaryIn(sequences) : undefined;
    const observed = this.#lastChanged.get(definition.name) ?? this.#loaded;
    // A node builds without a batch, so one offset has had both the old and the new rows. `validSince` is the next one.
    return Math.max(stored ?? observed, validSince(sequences, definition.name) ?? 0);
  }
}

import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { Discontinuity } from '../../log/history/archive.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { Boundaries } from './boundaries.js';
import type { IncompleteStates } from './incomplete-states.js';
import { refusalOf } from './refusals.js';
import type { SeenBatches } from './seen-batches.js';
import { TableShape } from './table-shape.js';

interface ReplayParts {
  readonly retained: RetainedLog;
  readonly projections: readonly ProjectionDefinition[];
  readonly incomplete: IncompleteStates;
  readonly seen: () => SeenBatches;
  readonly boundaries: () => Boundaries | undefined;
}

/** The offsets of two states. */
type States = readonly [from: number, to: number];

/**
 * Tells a replay from which states it reaches the recorded rows of projections. See
 * src/history/README.md#the-recorded-past.
 */
export class Replays {
  /** The offset of the last reload, or 0. The discontinuities up to there may be unknown. */
  reloadedAt = 0;
  readonly #parts: ReplayParts;

  constructor(parts: ReplayParts) {
    this.#parts = parts;
  }

  /** The schema that a batch was written with; undefined if that is not known. */
  *schemaAt(offset: number, pacer: Pacer): Steps<SchemaMapping | undefined> {
    const { archive } = this.#parts.retained;
    return this.#parts.seen().schemaAt(offset) ?? (archive && (yield* archive.schemaAt(offset, pacer)));
  }

  /** What makes tables wrong in the state that the store's row versions have for an offset. */
  obstaclesInMemory(offset: number): readonly Discontinuity[] {
    // Rows before a boundary are never read, and one definition has written those after it.
    return this.#parts.boundaries() === undefined ? this.#parts.seen().obstaclesInMemory(offset) : [];
  }

  /** True if the recorded rows of a table at an offset are valid. Restrictions concern only views, and do not count. */
  isRecorded(table: string, offset: number): boolean {
    if (offset < (this.#parts.boundaries()?.byTable.get(table) ?? 0)) return false;
    return refusalOf(this.#parts.incomplete.tableCheck(), table, offset) === undefined;
  }

  /** True if a snapshot lacks recorded rows or values, because another release than the state's writer saved it. */
  *isLossy(snapshot: SchemaMapping, offset: number, pacer: Pacer): Steps<boolean> {
    for (const table of this.#parts.projections.flatMap(({ tables }) => [...tables.keys()])) {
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
    const boundaries = this.#parts.boundaries();
    // After a boundary, one definition has written every batch, so nothing has to be inferred.
    const isUncertain = (table: string): boolean => range.from <= (boundaries?.byTable.get(table) ?? Infinity);
    const older = archive && (yield* archive.discontinuities(range, pacer, tables?.filter(isUncertain)));
    const inferred = [...(older ?? []), ...this.#parts.seen().discontinuities.all];
    const found = inferred.filter(({ table }) => isUncertain(table));
    const all = [...found, ...(boundaries?.discontinuities ?? [])].filter(
      ({ offset, table }) => range.from <= offset && offset <= range.to && tables?.includes(table) !== false,
    );
    // A field that was removed without a rebuild is missing only from the old rows in the changes.
    if (states[0] < states[1]) return all.filter(({ fields, allowsForward }) => !allowsForward || fields === undefined);
    // In the batches in memory, `before` is this store's row, which can differ from the writer's.
    const inOldRows = states[0] >= memory.floor ? this.obstaclesInMemory(states[1]) : [];
    return [...all, ...inOldRows.filter(({ table }) => tables?.includes(table) !== false)];
  }

  /** The discontinuities that make a replay from one state to another give wrong rows. @param tables default: all */
  *obstacles([from, to]: States, pacer: Pacer, tables?: readonly string[]): Steps<readonly Discontinuity[]> {
    const all = yield* this.discontinuitiesBetween([from, to], pacer, tables);
    return from > to ? all : all.filter(({ allowsForward }) => !allowsForward);
  }
}

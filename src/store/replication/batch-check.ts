import type { Engine } from '../../engine/tables/engine.js';
import { runFolds } from '../../features/past-states/recomputed/fold-rows.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import { MemoirError } from '../../platform/errors.js';
import { StandaloneProjection } from '../../projections/building/standalone-projection.js';
import { hasInput, type ProjectionDefinition } from '../../projections/definition/projection.js';
import { isClose } from '../../projections/row-differences.js';
import type { FullParts } from '../full-parts.js';

type Definitions = readonly ProjectionDefinition[];

/** Tells whether the folds of a read-only store would have written the rows that a new batch records. */
export class BatchCheck {
  readonly #parts: FullParts;
  /** Folds on the tables of the store, and rolls that back, so it needs no copy of them. */
  readonly #state: StandaloneProjection;
  readonly #owners = new Map<string, ProjectionDefinition>();

  /** @param group not empty; each comes after those that it reads */
  constructor(parts: FullParts, group: Definitions) {
    const { engine, settings } = parts;
    this.#parts = parts;
    this.#state = new StandaloneProjection({ engine, definition: group[0]!, group, settings });
    for (const one of group) for (const table of one.tables.keys()) this.#owners.set(table, one);
  }

  /** The projections whose folds throw, or give other rows. Call it before the store applies the batch. */
  differing(batch: AnyBatch): Definitions {
    const { group, engine } = this.#state;
    const isDerived = ({ table }: AnyChange): boolean => this.#owners.has(table);
    const recorded = batch.changes.filter(isDerived);
    if (recorded.length === 0 && !group.some((one) => hasInput(one, batch))) return [];
    let changes: readonly AnyChange[] = [];
    try {
      runFolds(this.#parts, () => {
        changes = this.#state.dryRun(batch, (folded) => unmatched(engine, recorded, folded.filter(isDerived)));
      });
    } catch (error) {
      const named = group.filter(({ name }) => error instanceof MemoirError && error.projection === name);
      return named.length > 0 ? named : group;
    }
    return changes.map(({ table }) => this.#owners.get(table)!);
  }
}

/** The changes that only the log has, or only the folds. The engine must have the folded rows. */
function unmatched(engine: Engine, recorded: readonly AnyChange[], folded: readonly AnyChange[]): readonly AnyChange[] {
  const rowOf = ({ table: name, key }: AnyChange) => {
    const table = engine.tables.get(name)!;
    return table.rowByKey(table.toPrimaryKey(key));
  };
  const slotOf = ({ table: name, key }: AnyChange): string => {
    const table = engine.tables.get(name)!;
    return `${table.slotOf(table.toPrimaryKey(key))} ${name}`;
  };
  const slots = new Set(recorded.map(slotOf));
  return [
    ...recorded.filter((change) => !isClose(change.after, rowOf(change))),
    ...folded.filter((change) => !slots.has(slotOf(change)) && !isClose(change.before, change.after)),
  ];
}

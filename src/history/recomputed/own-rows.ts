import { VersionByOffset } from '../../engine/history/version-by-offset.js';
import { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { PinnedState, ShownTables } from '../../engine/views/view.js';
import { createBatch, type AnyBatch, type AnyChange } from '../../log/batch.js';
import type { StandaloneProjection } from '../../projections/building/standalone-projection.js';
import { hasInput, type ProjectionDefinition } from '../../projections/definition/projection.js';
import type { PastStateParts } from '../past-states-feature.js';
import { runFolds } from './fold-rows.js';
import { atVersion } from './recomputed-tables.js';

/** Tables that a read-only store folds itself, batch by batch. They keep row versions for as long as the store does. */
export class OwnRows implements ShownTables {
  readonly #parts: PastStateParts;
  readonly #state: StandaloneProjection;
  readonly #tables: ReadonlySet<string>;
  readonly #versions: VersionByOffset;
  /** What the newest batch has changed in the shown tables. */
  #changes: readonly AnyChange[] = [];

  /** @param state is folded up to `offset`, and also has the projections that the shown ones read */
  constructor(
    parts: PastStateParts,
    readonly shown: readonly ProjectionDefinition[],
    state: StandaloneProjection,
    offset: number,
  ) {
    this.#parts = parts;
    this.#state = state;
    this.#tables = new Set(shown.flatMap(({ tables }) => [...tables.keys()]));
    this.#versions = new VersionByOffset(state.engine.version, offset);
  }

  /** Folds the next batch, before the store applies it. @throws `ProjectionFailed`, `ImpureFold` */
  fold(batch: AnyBatch): void {
    const { engine, group } = this.#state;
    const keep = (changes: readonly AnyChange[]): void => {
      this.#changes = changes.filter(({ table }) => this.#tables.has(table));
    };
    this.#versions.trim(this.#parts.retention.oldestInMemory);
    engine.trim(this.#versions.at(this.#versions.base), Infinity);
    if (group.some((one) => hasInput(one, batch))) runFolds(this.#parts, () => this.#state.fold(batch, keep));
    else keep([]);
    this.#versions.push(engine.version, 0);
  }

  unsubscribe(): void {
    this.#state.unsubscribe();
  }

  inState(state: PinnedState): PinnedState {
    if (state.offset < this.#versions.base) return state;
    const version = this.#versions.at(state.offset);
    const { tables } = this.#state.engine;
    const substitute: PinnedState['substitute'] = (table, context) =>
      this.#tables.has(table) ? new UntypedTableReader(tables.get(table)!, atVersion(context, version)) : undefined;
    return { ...state, substitute };
  }

  inBatch(batch: AnyBatch): AnyBatch {
    const others = batch.changes.filter(({ table }) => !this.#tables.has(table));
    return createBatch({ ...batch, changes: [...others, ...this.#changes] });
  }
}

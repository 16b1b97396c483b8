import type { TableDefinition } from '../../codecs/definitions/table.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import { inputTablesOf } from '../../projections/building/projection-versions.js';
import { StandaloneProjection } from '../../projections/building/standalone-projection.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';

/** A projection with those that it reads, which are folded together. */
export class FoldGroup {
  /** Each comes after those that it reads. */
  readonly members: readonly ProjectionDefinition[];
  /** The tables that the group reads, and does not write. */
  readonly inputs: readonly string[];
  /** Set once a fold has read an input. Until then, the group saves the time and the memory of copying them. */
  needsInputs = false;
  /**
   * The offset up to which the operators of the pipelines are known to keep no state. It is Infinity unless the group
   * has a pipeline that only a read defines, because the store has checked its own pipelines.
   */
  searchedTo: number;
  readonly #parts: ProjectionParts;
  readonly #stamp: HistoryStamp;
  /** The store's lists of indexes, by table. Adding or dropping an index replaces its list. */
  readonly #indexes: readonly (readonly [table: string, indexes: unknown])[];

  constructor(parts: ProjectionParts, members: readonly ProjectionDefinition[]) {
    this.members = members;
    this.inputs = [...new Set(inputTablesOf(members))];
    this.#parts = parts;
    this.searchedTo = members.some((one) => one.pipeline !== undefined && !this.#isDeployed(one)) ? 0 : Infinity;
    this.#stamp = parts.retained.stamp();
    const names = members.flatMap(({ tables }) => [...tables.keys()]);
    this.#indexes = names.map((name) => [name, parts.engine.tables.get(name)?.indexes]);
  }

  /** False after an erasure, a restore or a change of indexes: what the group has folded must be discarded. */
  get isValid(): boolean {
    const { tables } = this.#parts.engine;
    return this.#stamp.isValid && this.#indexes.every(([name, indexes]) => tables.get(name)?.indexes === indexes);
  }

  hasMembers(members: readonly ProjectionDefinition[]): boolean {
    return members.length === this.members.length && members.every((one) => this.members.includes(one));
  }

  /** Empty tables, with the indexes that the store has now. The caller must unsubscribe the result. */
  emptyState(): StandaloneProjection {
    const { settings } = this.#parts;
    const stored = definitionsOf(this.#parts.engine);
    const definitions = new Map<string, TableDefinition>();
    if (this.needsInputs) for (const name of this.inputs) definitions.set(name, stored.get(name)!);
    for (const one of this.members)
      for (const [name, own] of one.tables) definitions.set(name, this.#isDeployed(one) ? stored.get(name)! : own);
    const engine = new Engine(definitions, settings.filterRows);
    return new StandaloneProjection({ engine, definition: this.members[0]!, group: this.members, settings });
  }

  #isDeployed(definition: ProjectionDefinition): boolean {
    return this.#parts.projector?.definitions.includes(definition) === true;
  }
}

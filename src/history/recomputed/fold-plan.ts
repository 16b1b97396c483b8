import type { PinnedState } from '../../engine/views/view.js';
import { obstaclesOf } from '../../projections/building/obstacles.js';
import { MemoirError } from '../../platform/errors.js';
import { inputTablesOf, upstreamOf, withReaders } from '../../projections/building/projection-versions.js';
import { hasSameRows, sortByDependency } from '../../projections/definition/projection-dependencies.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';

type Definitions = readonly ProjectionDefinition[];

/** The projections that a read sees, with their boundaries. A later rebuild does not change a plan. */
export class FoldPlan {
  /** Each comes after those that it reads. */
  readonly projections: Definitions;
  readonly #parts: ProjectionParts;
  readonly #boundaries: ReadonlyMap<string, number>;
  readonly #owners = new Map<string, ProjectionDefinition>();
  /** The tables of the deployed projections that further ones replace. */
  readonly #replacedTables: readonly string[];
  /** The further projections, their readers, and those of replaced tables. No recorded rows are theirs. */
  readonly #undeployed: Definitions;

  constructor(parts: ProjectionParts, further: Definitions = []) {
    const { projector, projectionPast, settings, log } = parts;
    // The log of a background projection lacks the events that it has folded, so its tables count as ordinary ones.
    const defined = settings.isFollower === true ? [] : (projector?.definitionsAt(log.head) ?? []);
    // A projection that is not loaded may lack its sources, so that its fold would fail.
    const isLoaded = (table: string): boolean => settings.loadedTables?.has(table) !== false;
    const deployed = defined.filter(({ tables }) => [...tables.keys()].every(isLoaded));
    const kept = deployed.filter(({ name }) => !further.some((one) => one.name === name));
    this.projections = further.length === 0 ? deployed : sortByDependency([...kept, ...further]);
    this.#parts = parts;
    this.#boundaries = projectionPast.boundaries;
    this.#replacedTables = deployed.filter((one) => !kept.includes(one)).flatMap(({ tables }) => [...tables.keys()]);
    this.#undeployed = withReaders(
      this.projections,
      (one) => further.includes(one) || this.#replacedTables.some((table) => one.sources.has(table)),
    );
    for (const one of this.projections) for (const table of one.tables.keys()) this.#owners.set(table, one);
  }

  /** False if the boundaries may have moved since. */
  get isCurrent(): boolean {
    return this.#boundaries === this.#parts.projectionPast.boundaries;
  }

  ownerOf(table: string): ProjectionDefinition | undefined {
    return this.#owners.get(table);
  }

  /** The first state in which the recorded rows of a table are read. */
  boundaryOf(table: string): number {
    return this.#undeployed.includes(this.#owners.get(table)!) ? Infinity : (this.#boundaries.get(table) ?? 0);
  }

  /** The tables that are folded for a state. */
  foldedAt(offset: number): readonly string[] {
    return [...this.#owners.keys()].filter((table) => offset < this.boundaryOf(table));
  }

  /**
   * A projection, after those that must be folded with it to reach a state. The answer does not depend on any cache.
   *
   * @throws `ProjectionStale` if that state cannot be recomputed
   */
  membersFor(projection: ProjectionDefinition, offset: number): Definitions {
    const { retainedFrom } = this.#parts.retained;
    const chain = [...upstreamOf(this.projections, [projection]), projection];
    for (const one of chain) {
      const cause = obstaclesOf(one, this.#parts.metadata.sequences)[0]?.cause ?? this.#changedSource(one);
      if (cause !== undefined) throw this.#refusal(projection, offset, cause);
    }
    if (retainedFrom === 1) return chain;
    const members = [...upstreamOf(chain, [projection], ({ from }) => from === 'rows'), projection];
    const hasInputRows = inputTablesOf(members).every((table) => offset >= this.boundaryOf(table));
    if (projection.from === 'rows' && hasInputRows) return members;
    throw this.#refusal(projection, offset, `the store does not retain the batches before ${retainedFrom}`);
  }

  /** The same state, which throws `ProjectionStale` for each table that would have to be folded. */
  withoutFolding(state: PinnedState, cause: string): PinnedState {
    const substitute = (table: string): undefined => {
      if (state.offset < this.boundaryOf(table)) throw this.#refusal(this.ownerOf(table)!, state.offset, cause);
    };
    return { ...state, substitute };
  }

  /** Describes a source that a further projection has dropped, or replaced by a table with other rows. */
  #changedSource({ name, sources }: ProjectionDefinition): string | undefined {
    for (const [table, expected] of sources) {
      const owner = this.#undeployed.find(({ tables }) => tables.has(table));
      if (owner === undefined && this.#replacedTables.includes(table))
        return `${name} reads the table ${table}, which the given projections no longer have`;
      if (owner !== undefined && !hasSameRows(owner.tables.get(table)!, expected))
        return `${name} reads another definition of the table ${table}`;
    }
    return undefined;
  }

  #refusal(definition: ProjectionDefinition, offset: number, cause: string): MemoirError {
    const { name: projection, tables } = definition;
    const boundary = this.boundaryOf(tables.keys().next().value!);
    const later = boundary === Infinity ? '' : `read it at offset ${boundary} or later, or `;
    const advice = this.#undeployed.includes(definition)
      ? ''
      : `: ${later}open a store with \`projectionPast: 'recorded'\` for the rows that were written then`;
    const message = `the projection ${projection} cannot be recomputed at offset ${offset}, because ${cause}${advice}`;
    return new MemoirError('ProjectionStale', message, { reason: 'NotRecomputable', projection, offset });
  }
}

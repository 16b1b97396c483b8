import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { PipelineRun, RunSettings } from '../definition/pipeline-contract.js';
import type { ProjectionDefinition } from '../definition/projection.js';

/**
 * Lets a build fold a pipeline of `projections` with one subscription from one sample to the next, instead of one for
 * each batch. The rows are the same unless operators keep state, which the scrub finds.
 */
export class StretchRun {
  readonly #definition: ProjectionDefinition;
  readonly #settings: RunSettings;
  #run: PipelineRun | undefined;
  #engine: Engine | undefined;
  /** The tables that the pipeline writes or reads, and their writes after its last batch. */
  #tables: readonly TableState[] = [];
  #writes = 0;

  constructor(definition: ProjectionDefinition, settings: RunSettings) {
    this.#definition = definition;
    this.#settings = settings;
  }

  /** Call before each batch. Operators may cache rows, so it subscribes again if anything else has written them. */
  begin(engine: Engine): PipelineRun {
    if (engine !== this.#engine) this.#use(engine);
    let writes = 0;
    for (const table of this.#tables) writes += table.writesOfEnded;
    if (writes !== this.#writes) this.#run?.unsubscribe();
    return (this.#run ??= this.#definition.pipeline!.newRun('build', this.#settings));
  }

  /** Call after a batch has succeeded. */
  finish(): void {
    this.#writes = 0;
    for (const table of this.#tables) this.#writes += table.writes;
  }

  /** Call after a failure, which is final for a run, and when the build ends. */
  discard(): void {
    this.#run?.unsubscribe();
    this.#run = undefined;
  }

  #use(engine: Engine): void {
    const { tables, sources } = this.#definition;
    this.discard();
    this.#engine = engine;
    this.#tables = [...tables.keys(), ...sources.keys()].flatMap((name) => engine.tables.get(name) ?? []);
  }
}

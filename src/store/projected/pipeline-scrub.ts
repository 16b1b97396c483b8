// A background pipeline has one subscription, so its rows are right until it subscribes again: after a snapshot, a
// replay or a correction. The scrub then folds the log from its start, and searches every batch for state in plain
// operators. If it finds none, the pipeline continues with the subscription of the scrub, which has missed no batch.

import { equalPlain } from '../../codecs/values/equality.js';
import { Engine } from '../../engine/tables/engine.js';
import { stampWithSources, whenNotErasing } from '../../features/erasure/refolding/followers.js';
import { forEachInSlices } from '../../features/erasure/storage/history.js';
import { hashRows } from '../../features/state-hashes/rows-hash.js';
import type { AnyBatch } from '../../log/batch.js';
import { detached } from '../../platform/async/async-context.js';
import type { SerialQueue } from '../../platform/async/serial-queue.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { buildAborted } from '../../projections/building/online-build.js';
import { StandaloneProjection, tablesForFollower } from '../../projections/building/standalone-projection.js';
import { sourceBatches } from '../../projections/chains/source-batches.js';
import { failBatch } from '../../projections/checks/state-search.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { hasWholeLog } from '../../projections/new-build.js';
import type { ProjectedStart } from './projection-start.js';

/** `project` waits for the scrub of a log with at most this many batches. */
const AWAITED_BATCHES_MAX = 10_000;

interface Scrubbed {
  /** The projection folds nothing while other work of this queue runs. */
  readonly work: SerialQueue;
  /** Continues with another state that has the same rows. */
  adopt(state: StandaloneProjection): void;
  /** Called when a scrub has ended. */
  wake(): void;
}

export class PipelineScrub {
  /** The state that a scrub has found. It must stop the projection. */
  finding: MemoirError | undefined;
  readonly #start: ProjectedStart;
  readonly #scrubbed: Scrubbed;
  /** Identifies the scrub that runs. */
  #running: object | undefined;

  constructor(start: ProjectedStart, scrubbed: Scrubbed) {
    this.#start = start;
    this.#scrubbed = scrubbed;
  }

  get isAwaited(): boolean {
    return this.#running !== undefined && this.#start.parts.log.head <= AWAITED_BATCHES_MAX;
  }

  /** Call when the projection gets a new subscription after its first batch. Does nothing for folds. */
  begin(definition: ProjectionDefinition): void {
    const { source, older, parts } = this.#start;
    this.cancel();
    if (definition.pipeline === undefined || definition.from === 'rows' || parts.log.head === 0) return;
    if (!source.settings.scrub || !parts.streams.isOpen || !hasWholeLog(source.retained, older)) return;
    const run = (this.#running = {});
    void detached(() => this.#run(definition, () => this.#running === run));
  }

  cancel(): void {
    this.#running = undefined;
  }

  async #run(definition: ProjectionDefinition, isRunning: () => boolean): Promise<void> {
    const { source } = this.#start;
    while (isRunning()) {
      await platform.pause();
      await whenNotErasing(source);
      const stamp = stampWithSources(source);
      const check = (): void => {
        if (!isRunning() || !stamp.isValid || source.retained.isErasing) throw buildAborted(definition.name);
      };
      try {
        await this.#scrub(definition, check);
      } catch (error) {
        if (!isRunning()) return;
        if (!stamp.isValid || source.retained.isErasing) continue;
        // Other errors prove nothing: the log may have lost batches, and today's pipeline may refuse an old one.
        if (error instanceof MemoirError && error.reason === 'HiddenState') this.finding = error;
      }
      if (isRunning()) this.cancel();
    }
    this.#scrubbed.wake();
  }

  async #scrub(definition: ProjectionDefinition, check: () => void): Promise<void> {
    check();
    const { source, older, parts } = this.#start;
    const { settings, retention, retained, transactions } = source;
    const search = { isExhaustive: true, onFound: failBatch };
    const engine = new Engine(tablesForFollower(definition, source.engine), settings.filterRows);
    const state = new StandaloneProjection({ engine, definition, settings, search });
    const fold = (batch: AnyBatch): void => {
      check();
      transactions.forbidDuring(() => state.buildFold(batch));
    };
    const last = parts.log.head;
    const release = retention.pinBatches(`the projection ${definition.name}`, () => last + 1);
    try {
      await forEachInSlices(sourceBatches(source, older, definition, last), fold);
      await this.#scrubbed.work.run(async () => {
        check();
        await forEachInSlices(retained.read(last + 1, parts.log.head), fold);
        // Rows can also differ because of `migrate`. Operators that cache the other rows must not continue with these.
        const isSame = equalPlain(await digestOf(engine), await digestOf(parts.engine));
        check();
        if (!isSame) return;
        state.searchAsUsual();
        this.#scrubbed.adopt(state);
      });
    } finally {
      release();
      // An adopted state has the engine of the projection.
      if (state.engine === engine) state.unsubscribe();
    }
  }
}

async function digestOf(engine: Engine): Promise<Uint8Array> {
  return (await hashRows(engine, true, platform))!.digest();
}

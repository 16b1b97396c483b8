import { detached } from '../../../platform/async/async-context.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { continues, type Block } from '../block.js';
import { LogMoved } from '../../../log/stored/log-moved.js';
import type { LogIndexes } from './log-indexes.js';
import { runNumberOf } from './run-builder.js';

/** Decides when a process updates the stored indexes of a shared log, and does it in the background. */
export class IndexUpdater {
  readonly #indexes: LogIndexes;
  readonly #report: (error: unknown) => void;
  #isDue = false;
  #isRunning = false;
  #isStopped = false;

  constructor(indexes: LogIndexes, report: (error: unknown) => void) {
    this.#indexes = indexes;
    this.#report = report;
    indexes.onUnsavedRuns = () => this.#request();
  }

  /** Call when the log was opened or compacted. A log that is shorter than a run has nothing to update. */
  check(newest: Block): void {
    if (runNumberOf(newest) > 0) this.#request();
  }

  /** Call for each block that this process appends. Updates the indexes if it completes a run or invalidates them. */
  onAppended(block: Block, previous: Block): void {
    if (runNumberOf(block) !== runNumberOf(previous)) this.#request();
    else if (block.erasure !== previous.erasure || !continues(block, previous)) this.check(block);
  }

  stop(): void {
    this.#isStopped = true;
    this.#indexes.close();
  }

  #request(): void {
    this.#isDue = true;
    if (!this.#isRunning) void detached(() => this.#run());
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#isDue) {
      await platform.idle();
      this.#isDue = false;
      await this.#indexes.update().catch((error: unknown) => {
        if (!this.#isStopped && !isOvertaken(error)) this.#report(error);
      });
    }
    this.#isRunning = false;
  }
}

/** True if the error means that another process erased values or restored the log, and will update the indexes. */
function isOvertaken(error: unknown): boolean {
  return error instanceof LogMoved || (error instanceof MemoirError && error.code === 'LineageChanged');
}

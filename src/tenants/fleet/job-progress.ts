import { parseJson } from '../../codecs/values/parse-json.js';
import { MemoirError, show } from '../../platform/errors.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import { isStoreName } from '../store-names.js';
import type { JobRecords } from './fleet-types.js';

/** Which stores a job has yet to visit: those in `unfinished`, and those above `after`. */
export class JobProgress {
  /** The last store that was taken from the list; null at its end. */
  after: string | null = '';
  /** Stores whose visit is under way, or has failed. */
  unfinished = new Set<string>();
  readonly #records: JobRecords;
  readonly #job: string | undefined;
  readonly #saves = new SerialQueue();
  #saved: string | undefined;

  /** Without a job, nothing is loaded or saved. */
  constructor(records: JobRecords, job: string | undefined) {
    this.#records = records;
    this.#job = job;
  }

  get isFinished(): boolean {
    return this.after === null && this.unfinished.size === 0;
  }

  /** @throws (rejects) `Damaged` */
  async load(): Promise<void> {
    if (this.#job !== undefined) this.#saved = await this.#records.load(this.#job);
    if (this.#saved === undefined) return;
    try {
      const { after, unfinished } = parseJson(this.#saved) as { after: unknown; unfinished: unknown[] };
      if ((after !== null && typeof after !== 'string') || !unfinished.every(isStoreName))
        throw new TypeError('no names');
      this.after = after;
      this.unfinished = new Set(unfinished);
    } catch (cause) {
      const message = `the progress of the job ${show(this.#job)} is damaged: begin again under another name`;
      throw new MemoirError('Damaged', message, { cause });
    }
  }

  save(): Promise<void> {
    return this.#saves.run(async () => {
      if (this.#job === undefined) return;
      const text = JSON.stringify({ after: this.after, unfinished: [...this.unfinished] });
      if (text !== this.#saved) await this.#records.save(this.#job, text);
      this.#saved = text;
    });
  }
}

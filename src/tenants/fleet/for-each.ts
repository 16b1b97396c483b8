import { SerialQueue } from '../../platform/async/serial-queue.js';
import { messageOf } from '../../platform/error-message.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { Warn } from '../../platform/warnings.js';
import type { Catalog } from '../catalog.js';
import type { Hold, HostedStore } from '../hosting.js';
import type { StoreCache } from '../store-cache.js';
import { isStoreName } from '../store-names.js';
import type { ForEachOptions, ForEachResult, JobRecords } from './fleet-types.js';

const CONCURRENCY = 4;
/** The time between two saves of the progress, in ms. */
const SAVE_MS = 1000;

export interface ForEachParts {
  readonly catalog: Catalog;
  readonly cache: StoreCache;
  /** Holds a store without counting that as a use. */
  readonly visit: (name: string) => Promise<Hold>;
  /** @throws `StoreClosed` */
  readonly checkOpen: () => void;
  readonly warn: Warn;
}

export type Visitor = (store: HostedStore, name: string) => unknown;

/** One call of `forEach`. */
export class ForEachRun {
  readonly #parts: ForEachParts;
  readonly #work: Visitor;
  readonly #options: ForEachOptions;
  readonly #progress: JobProgress;
  readonly #running = new Set<Promise<void>>();
  readonly #failures: ForEachResult['failures'][number][] = [];
  #done = 0;
  #total = 0;
  /** An error that ends the whole run: one from `onProgress`, or from saving the progress. */
  #fatal: { readonly error: unknown } | undefined;
  #onVisited: (() => void) | undefined;

  /** @throws `OptionInvalid` */
  constructor(parts: ForEachParts, work: Visitor, options: ForEachOptions) {
    checkForEach(work, options);
    this.#parts = parts;
    this.#work = work;
    this.#options = options;
    this.#progress = new JobProgress(parts.catalog.jobs, options.job);
  }

  async run(): Promise<ForEachResult> {
    const progress = this.#progress;
    const { warn } = this.#parts;
    const { job, skipFinished = false } = this.#options;
    this.#throwIfStopped();
    await progress.load();
    if (progress.isFinished && !skipFinished) warnOfFinishedJob(job!, warn);
    const saving = setInterval(() => void progress.save().catch(this.#stop), SAVE_MS);
    await this.#startAll().catch(this.#stop);
    await Promise.all(this.#running);
    clearInterval(saving);
    await progress.save();
    if (this.#fatal !== undefined) throw this.#fatal.error;
    return watchFailures({ done: this.#done, failures: this.#failures }, job, warn);
  }

  async #startAll(): Promise<void> {
    const { catalog, cache } = this.#parts;
    const { concurrency = CONCURRENCY } = this.#options;
    const progress = this.#progress;
    const names = [...progress.unfinished];
    const retries = names.length;
    if (progress.after !== null) for await (const name of catalog.list(progress.after)) names.push(name);
    this.#total = names.length;
    for (const [i, name] of names.entries()) {
      while (this.#running.size >= (cache.hasRoom ? concurrency : 1))
        await new Promise<void>((resolve) => (this.#onVisited = resolve));
      this.#throwIfStopped();
      progress.unfinished.add(name);
      if (i >= retries) progress.after = name;
      const visit = this.#visit(name)
        .catch(this.#stop)
        .finally(() => {
          this.#running.delete(visit);
          this.#onVisited?.();
        });
      this.#running.add(visit);
    }
    progress.after = null;
  }

  async #visit(name: string): Promise<void> {
    try {
      if (await this.#workOn(name)) this.#done++;
      else this.#total--;
      this.#progress.unfinished.delete(name);
    } catch (error) {
      this.#failures.push({ name, error });
    }
    this.#options.onProgress?.({ name, done: this.#done, failed: this.#failures.length, total: this.#total });
    await this.#parts.cache.waitForRoom(name);
  }

  /** Returns false if the store has been deleted. */
  async #workOn(name: string): Promise<boolean> {
    const hold = await this.#parts.visit(name).catch((error: unknown) => {
      if (error instanceof MemoirError && error.reason === 'StoreNotFound') return undefined;
      throw error;
    });
    if (hold === undefined) return false;
    try {
      // Check explicitly: unlike a folder, a shared log opens even if a projection build has failed.
      if (hold.buildFailure !== undefined) throw hold.buildFailure.error;
      await this.#work(hold.store, name);
      return true;
    } finally {
      hold.release();
    }
  }

  #throwIfStopped(): void {
    if (this.#fatal !== undefined) throw this.#fatal.error;
    this.#options.signal?.throwIfAborted();
    this.#parts.checkOpen();
  }

  readonly #stop = (error: unknown): void => {
    this.#fatal ??= { error };
  };
}

function checkForEach(work: unknown, options: ForEachOptions): void {
  if (typeof work !== 'function')
    throw new MemoirError('OptionInvalid', `forEach needs a function of the store, got ${show(work)}`);
  checkOptions('forEach', options, ['job', 'skipFinished', 'concurrency', 'onProgress', 'signal']);
  const check = (path: keyof ForEachOptions, rule: string, isValid: (value: unknown) => boolean): void => {
    if (options[path] !== undefined && !isValid(options[path]))
      throw new MemoirError('OptionInvalid', `${path} must be ${rule}, got ${show(options[path])}`, { path });
  };
  check('job', 'a text that could name a store', isStoreName);
  check('skipFinished', 'true or false', (value) => typeof value === 'boolean');
  check('concurrency', 'a whole number above 0', (value) => Number.isInteger(value) && Number(value) > 0);
  check('onProgress', 'a function', (value) => typeof value === 'function');
  check('signal', 'an AbortSignal', (value) => value instanceof AbortSignal);
}

function warnOfFinishedJob(job: string, warn: Warn): void {
  const message = (): string =>
    `the job ${show(job)} has finished earlier, so forEach visits no store. Give new work a new name, or pass ` +
    '`skipFinished: true` if it is the same work';
  warn('JobFinished', { job }, message);
}

/** Returns an equal result, and warns if the caller has not read its failures by the next turn of the event loop. */
function watchFailures(result: ForEachResult, job: string | undefined, warn: Warn): ForEachResult {
  const { done, failures } = result;
  const [first] = failures;
  if (first === undefined) return result;
  const message = (): string =>
    `forEach has failed in ${failures.length} of ${done + failures.length} stores, first in ${show(first.name)}: ` +
    `${messageOf(first.error)}. Read \`failures\` of its result as soon as it resolves`;
  let isRead = false;
  const check = async (): Promise<void> => {
    await platform.pause();
    if (!isRead) warn('FailuresIgnored', { ...(job !== undefined && { job }), cause: first.error }, message);
  };
  void check();
  return {
    done,
    get failures() {
      isRead = true;
      return failures;
    },
  };
}

/** Which stores a job has yet to visit: those in `unfinished`, and those above `after`. */
class JobProgress {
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
      const { after, unfinished } = JSON.parse(this.#saved) as { after: unknown; unfinished: unknown[] };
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

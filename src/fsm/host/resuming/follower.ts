import { ignoreRejection, InteropIterator, RELAY, type Relay, type Warn } from '../../../core/facade.js';
import { isInterrupted, type StoreSwitch, type Generation } from './store-switch.js';

type Step = IteratorResult<unknown, undefined>;

interface Opened {
  readonly generation: Generation;
  readonly items: AsyncIterator<unknown>;
}

const DONE: Step = { done: true, value: undefined };

/** Implements `follow` across store replacements. It drains a closed store before it switches to the current one. */
export class ResumingFollower extends InteropIterator<unknown> {
  readonly #stores: StoreSwitch;
  readonly #options: () => object;
  readonly #relay: Relay = {};
  /** Undefined once the iteration has ended. */
  #opened: Promise<Opened | undefined>;
  /** Ends the wait for the next store. */
  #cancel: (() => void) | undefined;
  /** The newest call of `next`. */
  #last: Promise<unknown> = Promise.resolve();
  #isReturned = false;

  constructor(stores: StoreSwitch, warn: Warn, options: () => object) {
    super(warn);
    this.#stores = stores;
    this.#options = options;
    this.#opened = stores.isBetween ? this.#openNext() : Promise.resolve(this.#open(stores.current));
  }

  /** Calls are answered in order. */
  next(): Promise<Step> {
    const step = this.#last.then(() => this.#pull());
    this.#last = step.then(ignore, () => this.return());
    return step;
  }

  async return(): Promise<Step> {
    const opened = this.#opened;
    this.#isReturned = true;
    this.#opened = Promise.resolve(undefined);
    this.#cancel?.();
    await opened.then((one) => one?.items.return!(), ignore);
    return DONE;
  }

  async #pull(): Promise<Step> {
    let failure: Error | undefined;
    for (let opened = await this.#opened; opened !== undefined; opened = await this.#opened) {
      failure = undefined;
      try {
        const step = await opened.items.next();
        if (step.done !== true || !isInterrupted(opened.generation, undefined)) return step as Step;
      } catch (error) {
        if (!isInterrupted(opened.generation, error)) throw error;
        failure = error as Error;
      }
      if (!this.#isReturned) this.#opened = this.#openNext();
    }
    failure = this.#stores.failure ?? failure;
    if (failure === undefined || this.#isReturned) return DONE;
    throw failure;
  }

  #openNext(): Promise<Opened | undefined> {
    // oxlint-disable-next-line typescript/require-await -- it opens in the same turn, and rejects instead of throwing
    const open = async (generation: Generation): Promise<Opened | undefined> =>
      generation.retired.aborted ? undefined : this.#open(generation);
    const opened = new Promise<Opened | undefined>((resolve) => {
      const stopWaiting = this.#stores.whenSettled((generation) => resolve(open(generation)));
      this.#cancel = () => {
        stopWaiting();
        resolve(undefined);
      };
    });
    // A failure to open is thrown by the next call of `next`.
    ignoreRejection(opened);
    return opened;
  }

  #open(generation: Generation): Opened {
    return { generation, items: generation.store.follow({ ...this.#options(), [RELAY]: this.#relay } as object) };
  }
}

function ignore(): void {}

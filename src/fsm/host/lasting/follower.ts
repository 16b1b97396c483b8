import { ignoreRejection, InteropIterator, RELAY, type Relay, type Warn } from '../../../core/facade.js';
import { isInterrupted, type Succession, type Term } from './succession.js';

type Step = IteratorResult<unknown, undefined>;

interface Opened {
  readonly term: Term;
  readonly items: AsyncIterator<unknown>;
}

const DONE: Step = { done: true, value: undefined };

/** `follow` across stores. It reads what a closed store still has before it turns to the present one. */
export class LastingFollower extends InteropIterator<unknown> {
  readonly #stores: Succession;
  readonly #options: () => object;
  readonly #relay: Relay = {};
  /** Undefined once the iteration has ended. */
  #opened: Promise<Opened | undefined>;
  /** Ends the wait for the next store. */
  #cancel: (() => void) | undefined;
  /** The newest call of `next`. */
  #last: Promise<unknown> = Promise.resolve();
  #isReturned = false;

  constructor(stores: Succession, warn: Warn, options: () => object) {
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
    let failure: unknown;
    for (let opened = await this.#opened; opened !== undefined; opened = await this.#opened) {
      failure = undefined;
      try {
        const step = await opened.items.next();
        if (step.done !== true || !isInterrupted(opened.term, undefined)) return step as Step;
      } catch (error) {
        if (!isInterrupted(opened.term, error)) throw error;
        failure = error;
      }
      if (!this.#isReturned) this.#opened = this.#openNext();
    }
    failure = this.#stores.failure ?? failure;
    if (failure === undefined || this.#isReturned) return DONE;
    throw failure;
  }

  #openNext(): Promise<Opened | undefined> {
    const opened = new Promise<Opened | undefined>((resolve, reject) => {
      const stopWaiting = this.#stores.whenSettled((term) => {
        try {
          resolve(term.retired.aborted ? undefined : this.#open(term));
        } catch (error) {
          reject(error);
        }
      });
      this.#cancel = () => {
        stopWaiting();
        resolve(undefined);
      };
    });
    // The next call of `next` gets it.
    ignoreRejection(opened);
    return opened;
  }

  #open(term: Term): Opened {
    return { term, items: term.store.follow({ ...this.#options(), [RELAY]: this.#relay } as object) };
  }
}

function ignore(): void {}

import { equalPlain } from '../../codecs/values/equality.js';
import { protect } from '../../codecs/values/protect.js';
import type { Selection } from '../checked-query.js';
import type { Run } from '../engine/run.js';
import type { Item, Operator, Window } from './operator.js';
import { changesBetween, type ResultChanges } from './result-changes.js';
import type { Router } from './router.js';
import { operatorFor } from './row-operator.js';
import type { Step } from './step.js';

/** Gets each state of a result, and the error that ends it. */
export interface Observer {
  next(result: LiveResult, offset: number): void;
  error(error: unknown): void;
}

/** What the live results of a store have in common. */
export interface Surroundings {
  readonly router: Router;
  readonly development: boolean;
  readonly schedule: (result: LiveResult) => boolean;
}

/** The result of one query with its arguments, for all its subscribers. */
export class LiveResult {
  readonly observers = new Set<Observer>();
  /** The newest batch that was applied, or that the state had when it was read. */
  offset = 0;
  /** The rows of the result. A change replaces the list. */
  items: readonly Item[] = [];
  /** Set if the query has ended with an error. */
  failure: { readonly error: unknown } | undefined;
  #values: readonly unknown[] | undefined;
  #root!: Operator;
  #window!: Window;
  readonly #cleanups: (() => void)[] = [];

  /** @param order the place of this result among those that one batch changes */
  constructor(
    readonly key: unknown,
    readonly selection: Selection,
    readonly order: number,
  ) {}

  get values(): readonly unknown[] {
    return (this.#values ??= this.items.map(({ value }) => value));
  }

  /** Reads the whole result. Rows that equal those of the last one keep their identity. */
  start({ router, development, schedule }: Surroundings, run: Run, offset: number): void {
    this.stop();
    this.offset = offset;
    const scope = { router, development, cleanups: this.#cleanups, schedule: () => schedule(this) };
    this.#root = operatorFor(scope, this.selection, run);
    this.#window = this.#root.open([], run);
    const old = new Map(this.items.map(({ id, value }) => [id, value]));
    this.#show();
    for (const item of this.items) if (equalPlain(old.get(item.id), item.value)) item.value = old.get(item.id);
  }

  update(step: Step, offset: number): void {
    this.offset = offset;
    for (const _ of this.#root.update(step)) this.#show();
  }

  stop(): void {
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }

  /** The result that consists of these values, for one subscriber. */
  resultOf(values: readonly unknown[]): unknown {
    return this.#root.resultOf(values.slice());
  }

  changesSince(old: readonly Item[]): ResultChanges<unknown> {
    const { identity, compare } = this.#root;
    const keyOf = ({ row }: Item) =>
      protect(identity.length === 1 ? row[identity[0]!] : identity.map((name) => row[name]));
    return changesBetween(old, this.items, compare, keyOf);
  }

  #show(): void {
    this.items = this.#root.shown(this.#window);
    this.#values = undefined;
  }
}

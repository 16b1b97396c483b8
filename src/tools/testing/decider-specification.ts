import { guarded } from '../../core/facade.js';
import type { AnyFact, Decider } from '../../store/facade.js';
import { findDifference } from './difference.js';

/** The expected error: a part of its message, a pattern that the message matches, or a predicate of the error. */
export type Thrown = string | RegExp | ((error: unknown) => boolean);

/** The result of `specificationOf`: starts a test case with the past events of the decider. */
export type Given<S, C, F extends AnyFact> = (events: readonly F[]) => GivenEvents<S, C, F>;

/** A test case with its past events. Call `when` to run a command. */
export interface GivenEvents<S, C, F extends AnyFact> {
  when(command: C): Outcome<S, F>;
}

/** Assertions on the outcome of the command. Each throws an `Error` with `expected` and `actual` if it fails. */
export interface Outcome<S, F extends AnyFact> {
  /** The command emits exactly these events, in this order. */
  then(events: F | readonly F[]): Outcome<S, F>;
  /** The command emits no events. */
  thenNothing(): Outcome<S, F>;
  /** The state after all events, past and new, equals this state. */
  thenState(state: S): Outcome<S, F>;
  /** The command throws an error, which must match `expected` if that is given. */
  thenThrows(expected?: Thrown): void;
}

/**
 * Tests a decider by examples: given past events, when a command runs, then these events follow. It needs no store and
 * no test runner: failed assertions throw. A decider that uses a clock, random numbers or promises fails with
 * `ImpureFold`.
 *
 * @param by the decider
 * @returns `given`, which starts a test case
 *
 * @example
 * ```ts
 * import { decider } from 'memoir';
 * import { specificationOf } from 'memoir/testing';
 *
 * type Event = { type: 'Opened' | 'Closed'; data: object };
 * const door = decider({
 *   initialState: () => false,
 *   evolve: (_: boolean, { type }: Event) => type === 'Opened',
 *   decide: (command: 'open' | 'close', isOpen): Event[] => {
 *     if (command === 'close' && !isOpen) throw new Error('it is closed');
 *     return isOpen ? [{ type: 'Closed', data: {} }] : [{ type: 'Opened', data: {} }];
 *   },
 * });
 * const given = specificationOf(door);
 * given([]).when('open').then({ type: 'Opened', data: {} }).thenState(true);
 * given([{ type: 'Opened', data: {} }]).when('close').then([{ type: 'Closed', data: {} }]);
 * given([]).when('close').thenThrows('it is closed');
 * ```
 */
export function specificationOf<S, C, F extends AnyFact>(by: Decider<S, C, F>): Given<S, C, F> {
  return (events) => ({
    when: (command) => {
      const evolved = (from: () => S, facts: readonly F[]): S =>
        guarded({ name: 'evolve' }, () => facts.reduce((state, event) => by.evolve(state, event), from()));
      const before = evolved(() => by.initialState(), events);
      let emitted: () => readonly F[];
      try {
        const decided = [guarded({ name: 'decide' }, () => by.decide(command, before))].flat() as readonly F[];
        emitted = () => decided;
      } catch (error) {
        emitted = () => {
          throw error;
        };
      }
      return new CommandOutcome(emitted, () => evolved(() => before, emitted()));
    },
  });
}

class CommandOutcome<S, F extends AnyFact> implements Outcome<S, F> {
  /** `#events` and `#state` both rethrow the command's error, if it has failed. */
  readonly #events: () => readonly F[];
  readonly #state: () => S;

  constructor(events: () => readonly F[], state: () => S) {
    this.#events = events;
    this.#state = state;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- the word of given, when, then
  then(events: F | readonly F[]): this {
    return this.#check('the events differ', [events].flat(), this.#events());
  }

  thenNothing(): this {
    return this.#check('the events differ', [], this.#events());
  }

  thenState(state: S): this {
    return this.#check('the state differs', state, this.#state());
  }

  thenThrows(expected?: Thrown): void {
    let events: readonly F[];
    try {
      events = this.#events();
    } catch (error) {
      if (isExpected(error, expected)) return;
      throw failure('the error differs', expected, error);
    }
    const error = expected === undefined ? 'an error' : show(expected);
    throw failure(`expected ${error} to be thrown, but the command emitted events`, expected, events);
  }

  #check(message: string, expected: unknown, actual: unknown): this {
    const path = findDifference(actual, expected);
    if (path !== undefined) throw failure(`${message} at ${path}`, expected, actual);
    return this;
  }
}

function isExpected(error: unknown, expected: Thrown | undefined): boolean {
  const message = error instanceof Error ? error.message : String(error);
  if (typeof expected === 'function') return expected(error);
  return expected === undefined || (expected instanceof RegExp ? expected.test(message) : message.includes(expected));
}

/** Test runners show a diff of `expected` and `actual`. */
function failure(message: string, expected: unknown, actual: unknown): Error {
  return Object.assign(new Error(`${message}: ${show(actual)} instead of ${show(expected)}`), { expected, actual });
}

function show(value: unknown): string {
  if (value instanceof Error) return `${value.name}: ${value.message}`;
  if (typeof value === 'function' || value instanceof RegExp) return String(value);
  try {
    return value === undefined ? String(value) : JSON.stringify(value);
  } catch {
    return String(value);
  }
}

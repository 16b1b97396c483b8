import { assert } from '../assert.js';
import { isThenable } from './promises.js';

/**
 * Code that can run synchronously or asynchronously: a generator that yields each promise that it waits for. Babel does
 * the same with https://github.com/loganfsmyth/gensync.
 */
export type Steps<A> = Generator<unknown, A, unknown>;

const RESULT = Symbol('result');

/** Like `Promise.resolve`, but `settled` takes the value without waiting, so that the steps are not suspended. */
export function resolvedNow<A>(value: A): Promise<A> {
  const promise: Promise<A> & { [RESULT]?: A } = Promise.resolve(value);
  promise[RESULT] = value;
  return promise;
}

/** Waits for a value if it is a promise. */
export function* settled<A>(value: A): Steps<Awaited<A>> {
  if (!isThenable(value)) return value as Awaited<A>;
  return (RESULT in value ? value[RESULT] : yield value) as Awaited<A>;
}

/** Runs steps asynchronously. @param check called after each wait; its errors are thrown into the generator */
export async function runSteps<A>(steps: Steps<A>, check?: () => void): Promise<A> {
  let step = steps.next();
  while (step.done !== true) {
    let value: unknown;
    try {
      value = await step.value;
      check?.();
    } catch (error) {
      step = steps.throw(error);
      continue;
    }
    step = steps.next(value);
  }
  return step.value;
}

/** Runs steps to completion synchronously. They must not yield. */
export function runStepsNow<A>(steps: Steps<A>): A {
  const step = steps.next();
  assert(step.done === true, 'synchronous work waits for no promise');
  return step.value;
}

/**
 * Resumes a generator that the caller has already started.
 *
 * @param step the result of the last call of `steps.next`
 * @param check called after each wait; its errors are thrown into the generator
 */
export function* continued<A>(steps: Steps<A>, step: IteratorResult<unknown, A>, check?: () => void): Steps<A> {
  let last = step;
  while (last.done !== true) {
    let value: unknown;
    try {
      value = yield last.value;
      check?.();
    } catch (error) {
      last = steps.throw(error);
      continue;
    }
    last = steps.next(value);
  }
  return last.value;
}

/** The same steps, with a check after each wait. */
export function* checked<A>(steps: Steps<A>, check: () => void): Steps<A> {
  return yield* continued(steps, steps.next(), check);
}

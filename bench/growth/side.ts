import { Stopwatch } from '../harness/measure.js';

/** One of the two things that a case compares. */
export interface Side {
  /** Does the work again, and returns its time in µs. */
  measure(): Promise<number>;
  /** Throws if the work has left a wrong state. It runs last. */
  check?(): unknown;
}

export type SideOf = (n: number) => Side | Promise<Side>;

/** The subject and its baseline. */
export type Pair = readonly [SideOf, SideOf];

export function times<A>(count: number, make: (i: number) => A): A[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** The time of some work, in µs per item. */
export async function timed(items: number, work: () => unknown): Promise<number> {
  const watch = new Stopwatch().start();
  await work();
  return (watch.stop() * 1000) / items;
}

/** A measurement of `count` further steps. A step gets its number, which continues in the next measurement. */
export function steps(count: number, step: (i: number) => unknown): Side['measure'] {
  let next = 0;
  return () =>
    timed(count, async () => {
      for (const end = next + count; next < end; next++) {
        const result = step(next);
        if (result instanceof Promise) await result;
      }
    });
}

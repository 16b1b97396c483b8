import type { Order } from '../harness/launch.js';
import { Stopwatch } from '../harness/measure.js';

/** Its part is the name of a case, or `all` in a smoke run. */
export const order = JSON.parse(process.argv[2]!) as Order & { readonly repeats: number };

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

/** Runs steps one after the other, and awaits only those that return a promise. */
export async function repeat(count: number, step: (i: number) => unknown): Promise<void> {
  for (let i = 0; i < count; i++) {
    const result = step(i);
    if (result instanceof Promise) await result;
  }
}

/** A measurement of `count` further steps. A step gets its number, which continues in the next measurement. */
export function steps(count: number, step: (i: number) => unknown): Side['measure'] {
  const length = order.part === 'all' ? 2 : count;
  let next = 0;
  return () => timed(length, () => repeat(length, () => step(next++)));
}

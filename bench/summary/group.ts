import type { Figures } from '../harness/figures.js';
import { measure, rotated, type Job, type Order, type Sample } from '../harness/launch.js';
import type { Sizes } from './sizes.js';

/** Measurements that are compared with each other, and the tables that show them. */
export interface Group {
  /** Installs and builds other stores, before the clock starts. Returns their versions. */
  prepare?(sizes: Sizes): Readonly<Record<string, string>>;
  /** @param round from 1 */
  measure(sizes: Sizes, round: number): readonly Sample[] | Promise<readonly Sample[]>;
  /** Returns Markdown. */
  report(figures: Figures): string;
}

/** Runs each job once, in a process of its own. */
export function inTurn(bench: string, orders: readonly Order[], round: number): readonly Sample[] {
  return rotated(orders, round).map((order) => measure(bench, order, round));
}

/** Runs the jobs of a round in the given order, each as often as it says. */
export function inOrder(bench: string, jobs: readonly Job[], round: number): readonly Sample[] {
  return jobs.flatMap(({ rounds, ...order }) => Array.from({ length: rounds }, () => measure(bench, order, round)));
}

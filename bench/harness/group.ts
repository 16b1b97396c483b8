import type { Figures } from './figures.js';
import { measure, rotated, type Order, type Sample } from './launch.js';

/** Measurements that are compared with each other, and the tables that show them. */
export interface Group {
  /** Installs and builds other stores, before the clock starts. Returns their versions. */
  prepare?(): Readonly<Record<string, string>>;
  /**
   * @param round from 1
   * @param smoke whether to use small sizes, which only check that everything runs
   */
  measure(round: number, smoke: boolean): readonly Sample[] | Promise<readonly Sample[]>;
  /** Returns Markdown. */
  report(figures: Figures): string;
}

/** Runs each job once, in a process of its own. */
export function inTurn(bench: string, orders: readonly Order[], round: number): readonly Sample[] {
  return rotated(orders, round).map((order) => measure(bench, order, round));
}

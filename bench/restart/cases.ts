import type { Order } from '../harness/launch.js';

/** The parts that open rows, with their titles. Each has a folder of its name. */
export const OPENINGS = { snapshot: 'from a snapshot', killed: 'after a kill' };

/** The ways in which memoir replays events, with their titles. Each other peer has one way: the part `scan`. */
export const REPLAYS = {
  projection: 'build a projection',
  pipeline: 'build a pipeline',
  changes: 'fold `changes` from the first batch',
};

/** The peer that opens without a store, as a baseline. */
export const JSON_LINES = 'json-lines';

export interface Sizes {
  readonly rows: number;
  readonly events: number;
}

export const FULL: Sizes = { rows: 500_000, events: 200_000 };
export const SMOKE: Sizes = { rows: 2000, events: 2000 };

export interface RestartOrder extends Order, Sizes {
  readonly peer: string;
}

export interface Result {
  readonly ms: number;
  /** For memoir: the longest first read of an index, right after the opening. It is part of `ms`. */
  readonly stallMs?: number;
  /** Must be the same for all peers. */
  readonly answer: readonly unknown[];
}

export interface Peer {
  /** Writes its folders, and leaves the store in `killed` open. */
  write(order: RestartOrder): void | Promise<void>;
  /** Times opening until each index has answered. The answer has the first id of each, and `checksumOfTasks`. */
  open(order: RestartOrder): Result | Promise<Result>;
  /** Times folding all events, without opening. The answer is `checksumOfTotals`. */
  replay(order: RestartOrder): Result | Promise<Result>;
}

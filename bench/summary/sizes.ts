/** The sizes of a run. */
export interface Sizes {
  /** Rows of a small, a usual and a large table. */
  readonly few: number;
  readonly usual: number;
  readonly many: number;
  /** Retained row versions. */
  readonly versions: number;
  /** Transactions in the logs of the history benchmark. Each is a multiple of 10,000. */
  readonly logs: readonly number[];
  /** Duration of a measurement of commits. */
  readonly seconds: number;
  /** The longest warm-up of a shared log, in seconds. */
  readonly warmup: number;
  /** Measurements within one process. */
  readonly times: number;
  /** A smoke run leaves out the stores that are not installed. */
  readonly smoke: boolean;
}

export const FULL: Sizes = {
  few: 10_000,
  usual: 100_000,
  many: 1_000_000,
  versions: 200_000,
  logs: [100_000, 1_000_000],
  seconds: 1.5,
  warmup: 2,
  times: 3,
  smoke: false,
};

export const SMOKE: Sizes = {
  few: 1000,
  usual: 1000,
  many: 2000,
  versions: 2000,
  logs: [10_000],
  seconds: 0.05,
  warmup: 0.05,
  times: 1,
  smoke: true,
};

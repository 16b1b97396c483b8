/** The median; NaN for an empty array. */
export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  if (sorted.length % 2 === 1) return sorted[middle]!;
  return (sorted[middle - 1]! + sorted[middle]!) / 2;
}

/** A ratio with its 95 % confidence interval. */
export interface Ratio {
  readonly ratio: number;
  readonly low: number;
  readonly high: number;
}

/** The quantiles of Student's t distribution at 97.5 %, for up to 5 values. */
const STUDENT = [0, 0, 12.706, 4.303, 3.182, 2.776];

/**
 * The median of `theirs / ours`, with its interval. Values of the same round are compared with each other, since other
 * load on the machine affects a whole round.
 *
 * @param ours values by round
 * @param theirs values by round, of the same rounds
 */
export function ratioOf(ours: readonly number[], theirs: readonly number[]): Ratio {
  const ratios = ours.map((value, round) => theirs[round]! / value);
  const ratio = median(ratios);
  return { ratio, ...(ratios.length < STUDENT.length ? normalInterval(ratios, ratio) : signInterval(ratios)) };
}

type Interval = Pick<Ratio, 'low' | 'high'>;

/**
 * The interval of the sign test, which assumes nothing about the distribution: from the second-lowest to the
 * second-highest of nine values. With fewer than six, not even the lowest and the highest are far enough apart.
 */
function signInterval(ratios: readonly number[]): Interval {
  const sorted = ratios.toSorted((a, b) => a - b);
  const count = sorted.length;
  // The normal approximation of the binomial distribution, with 1.96 standard deviations of sqrt(count) / 2.
  const outside = Math.floor((count - 1) / 2 - 0.98 * Math.sqrt(count));
  return { low: sorted[outside]!, high: sorted[count - 1 - outside]! };
}

/** The interval of a few values, which assumes that their logarithms are distributed normally. */
function normalInterval(ratios: readonly number[], center: number): Interval {
  const count = ratios.length;
  const logs = ratios.map((ratio) => Math.log(ratio / center));
  const mean = logs.reduce((sum, log) => sum + log, 0) / count;
  const variance = logs.reduce((sum, log) => sum + (log - mean) ** 2, 0) / Math.max(1, count - 1);
  const margin = STUDENT[count]! * Math.sqrt(variance / count);
  return { low: center * Math.exp(mean - margin), high: center * Math.exp(mean + margin) };
}

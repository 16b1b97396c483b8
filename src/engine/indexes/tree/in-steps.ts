/** Work that yields wherever it may be interrupted, and then returns a result. */
export type Stepwise<A = void> = Generator<undefined, A>;

/** Items per step if each is a row that must be read. A step then takes 1 to 3 ms. */
export const ROWS_PER_STEP = 4096;

/** Items per step if only typed arrays are read. */
export const NUMBERS_PER_STEP = 65_536;

/**
 * Calls `work` for consecutive ranges of the indexes below `count`, one range per step. The loops are in `work` because
 * V8 optimises plain functions better than generators.
 *
 * @returns false as soon as `work` does
 */
export function* inSteps(
  count: number,
  perStep: number,
  work: (from: number, to: number) => boolean | void,
): Stepwise<boolean> {
  for (let from = 0; from < count; from += perStep) {
    if (work(from, Math.min(from + perStep, count)) === false) return false;
    yield;
  }
  return true;
}

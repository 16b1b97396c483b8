/**
 * Overflows the stack, then calls `run` at each of the `depths` deepest stack frames, from the innermost outwards.
 * Ignores what `run` throws.
 *
 * @param depths number of frames, about 100 bytes each
 */
export function nearStackLimit(depths: number, run: () => void): void {
  let remaining = depths;
  const recurse = (): void => {
    try {
      recurse();
    } catch {
      // the stack is full
    }
    if (remaining === 0) return;
    remaining--;
    try {
      run();
    } catch {
      // as in a caller that swallows the error
    }
  };
  recurse();
}

import type { OffsetRange } from '../../../log/history/archive.js';

/** Collects ascending offsets into ranges. A range grows until it is ended. */
export class OffsetRuns {
  readonly #ranges: { from: number; to: number }[] = [];
  #isOpen = false;

  add(offset: number): void {
    const last = this.#ranges.at(-1);
    if (last !== undefined && (this.#isOpen || offset <= last.to + 1)) last.to = offset;
    else this.#ranges.push({ from: offset, to: offset });
    this.#isOpen = true;
  }

  end(): void {
    this.#isOpen = false;
  }

  /** Like `end`, but also takes back `offset` if it was added last. */
  endBefore(offset: number): void {
    const last = this.#ranges.at(-1);
    if (last?.from === offset) this.#ranges.pop();
    else if (last?.to === offset) last.to--;
    this.end();
  }

  /** The ranges. If there are more than `count`, those that lie closest together are joined. */
  atMost(count: number): readonly OffsetRange[] {
    const ranges = this.#ranges;
    const gaps = ranges.map(({ from }, index) => ({ index, length: from - (ranges[index - 1]?.to ?? -Infinity) }));
    const widest = gaps.sort((a, b) => b.length - a.length).slice(0, count);
    const starts = widest.map(({ index }) => index).sort((a, b) => a - b);
    return starts.map((start, i) => {
      const end = starts[i + 1] ?? ranges.length;
      return { from: ranges[start]!.from, to: ranges[end - 1]!.to };
    });
  }
}

/** Earlier values of a row or counter, sorted by the version at which each was written. Undefined: a deleted row. */
export class VersionChain<A> {
  #versions: number[] = [];
  #values: (A | undefined)[] = [];
  /** Index of the oldest value. Dropped values are removed from the arrays once they make up half. */
  #start = 0;

  get length(): number {
    return this.#versions.length - this.#start;
  }

  push(version: number, value: A | undefined): void {
    this.#versions.push(version);
    this.#values.push(value);
  }

  /** Removes the newest, when a write is undone. */
  pop(): void {
    this.#versions.pop();
    this.#values.pop();
  }

  /** Drops the oldest, which no reader sees any more. */
  shift(): void {
    this.#values[this.#start] = undefined;
    this.#start++;
    if (this.#start < 32 || this.#start * 2 < this.#versions.length) return;
    this.#versions = this.#versions.slice(this.#start);
    this.#values = this.#values.slice(this.#start);
    this.#start = 0;
  }

  /** Drops values that only versions before `floor` see; `since` is when the current value was written. */
  trim(floor: number, since: number): void {
    while (this.length > 0 && (this.#versions[this.#start + 1] ?? since) <= floor) this.shift();
  }

  at(version: number): A | undefined {
    const versions = this.#versions;
    let low = this.#start;
    let high = versions.length;
    if (low === high || version < versions[low]!) return undefined;
    const first = versions[low]!;
    const last = versions[high - 1]!;
    if (version >= last) return this.#values[high - 1];
    // Interpolation search, then galloping from there, then binary search.
    let middle = low + Math.floor(((high - 1 - low) * (version - first)) / (last - first));
    for (let reach = 0; low < high; reach = 2 * reach + 1) {
      if (versions[middle]! <= version) low = middle + 1;
      else high = middle;
      const half = (low + high) >>> 1;
      middle = low > middle ? Math.min(low + reach, half) : Math.max(high - 1 - reach, half);
    }
    return this.#values[low - 1];
  }

  /** Every version with its value, oldest first. */
  *entries(): Generator<readonly [version: number, value: A | undefined]> {
    for (let i = this.#start; i < this.#versions.length; i++) yield [this.#versions[i]!, this.#values[i]];
  }
}

// Parses the release records in the catalog of a set of stores. See "Many stores" in src/log/format/format.md.

import { releaseFromJson, type ListedRelease } from './listed-release.js';

/** A note on a listed release: it was restarted after another release, or a non-empty store refused or accepted it. */
export type Remark = 'returnsTo' | 'refused' | 'accepted';

const REMARK = /^\{"(returnsTo|refused|accepted)":(\d+)\}$/;

export function remarkText(remark: Remark, { number }: ListedRelease): string {
  return JSON.stringify({ [remark]: number });
}

export class RecordedReleases {
  /** All releases, including failed ones, oldest first. */
  readonly all: ListedRelease[] = [];
  /** The number for a new release: one that no record has. */
  readonly nextNumber: number;
  /** For each kind of remark, the release numbers in order. A release's first start counts as `returnsTo`. */
  readonly #numbers: Readonly<Record<Remark, number[]>> = { returnsTo: [], refused: [], accepted: [] };

  /** @throws `Damaged` */
  constructor(texts: ReadonlyMap<number, string>) {
    for (const [position, text] of [...texts].sort(([a], [b]) => a - b)) {
      const [, remark, about] = REMARK.exec(text) ?? [];
      if (remark === undefined) this.all.push(releaseFromJson(position, text));
      this.#numbers[(remark ?? 'returnsTo') as Remark].push(Number(about ?? this.all.at(-1)!.number));
    }
    this.nextNumber =
      1 +
      Object.values(this.#numbers)
        .flat()
        .reduce((a, b) => Math.max(a, b), 0);
  }

  has(remark: Exclude<Remark, 'returnsTo'>, { number }: ListedRelease): boolean {
    return this.#numbers[remark].includes(number);
  }

  hasStartedLast({ number }: ListedRelease): boolean {
    return this.#numbers.returnsTo.at(-1) === number;
  }

  /**
   * Returns the releases that stores must catch up with. Omits failed releases, which some store refused and none
   * accepted: they have changed no store, so they must not be applied to closed stores either.
   *
   * @param isRunning returns true for a release that must be listed even if it has failed
   */
  listed(isRunning: (release: ListedRelease) => boolean = () => false): readonly ListedRelease[] {
    const kept = this.all.filter((one) => !this.has('refused', one) || this.has('accepted', one) || isRunning(one));
    const started = new Set<number>();
    const abandoned = new Set<number>();
    let current = 0;
    for (const number of this.#numbers.returnsTo.filter((one) => kept.some((release) => release.number === one))) {
      if (!started.has(number)) for (const one of started) if (one > current) abandoned.add(one);
      started.add(number);
      abandoned.delete(number);
      current = number;
    }
    return kept.map((one) => ({
      ...one,
      isCurrent: one.number === current,
      isAbandoned: abandoned.has(one.number),
      wasRefused: this.has('refused', one),
    }));
  }
}

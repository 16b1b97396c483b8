import type { Sample } from './sample.js';

/** A reader of a store, whose label the program has chosen. */
interface Labelled {
  readonly kind: string;
  readonly label: string;
}

/** The maximum number of labels per store that get a time series of their own. */
const LABELS_MAX = 100;

/**
 * Limits the number of time series: a program may label its readers with the ids of its users, but monitoring systems
 * keep each series for weeks. The first labels have their own; later ones share `other`.
 */
export class LabelLimit {
  readonly #known = new Set<string>();

  /** One sample for each kind and label, which combines the values of all readers that share them. */
  group<A extends Labelled>(
    readers: readonly A[],
    valueOf: (reader: A) => number,
    combine: (a: number, b: number) => number,
  ): readonly Sample[] {
    const samples = new Map<string, Sample>();
    for (const reader of readers) {
      const { kind } = reader;
      const label = this.limited(reader.label.toWellFormed());
      const key = JSON.stringify([kind, label]);
      const value = valueOf(reader);
      const found = samples.get(key);
      samples.set(key, { value: found === undefined ? value : combine(found.value, value), labels: { kind, label } });
    }
    return [...samples.values()];
  }

  limited(label: string): string {
    if (this.#known.has(label)) return label;
    if (this.#known.size === LABELS_MAX) return 'other';
    this.#known.add(label);
    return label;
  }
}

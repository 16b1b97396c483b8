/** The listeners of a histogram get each duration in seconds. */
export interface Histogram {
  readonly listeners: Set<(seconds: number) => void>;
}

export interface Histograms {
  readonly durations?: Histogram;
  readonly syncs?: Histogram | undefined;
}

const HISTOGRAMS = Symbol.for('memoir.histograms');

export function histogramsOf(store: object): Histograms {
  return (store as { readonly [HISTOGRAMS]?: () => Histograms })[HISTOGRAMS]?.() ?? {};
}

/** Thresholds at which reads of the past switch strategy. They do not affect results, so tests can lower them. */
export const THRESHOLDS = {
  /** Up to this cost, no other source of a table is looked for. */
  cheap: 2 ** 8,
  /** The number of batches sampled to estimate how often tables change. */
  sample: 2 ** 12,
  /** Up to this many batches are read without a search of the index. */
  scannedMax: 2 ** 6,
  /** The offsets that one search covers. */
  searchedMax: 2 ** 16,
};

/** Where reads of the past change their method. Any values give the same results, so tests can use small ones. */
export const THRESHOLDS = {
  /** Up to this cost, no other source of a table is looked for. */
  cheap: 2 ** 8,
  /** The number of batches in which those of some tables are counted. */
  sample: 2 ** 12,
  /** Up to this many batches are read without a search of the index. */
  scannedMax: 2 ** 6,
  /** The offsets that one search covers. */
  searchedMax: 2 ** 16,
};

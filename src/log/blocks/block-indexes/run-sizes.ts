/** How the index of a shared log is divided. Runs of any size can be read, so these are no part of the format. */
export const RUN_SIZES = {
  /** A run ends where the log reaches a multiple of any of these three. */
  entries: 2 ** 13,
  blocks: 2 ** 10,
  entryBytes: 2 ** 22,
  /** The number of runs that are merged into one. */
  merged: 8,
  /** The most postings of a merged run. A merge has them in memory twice, at about 15 bytes each. */
  postings: 2 ** 21,
  /** Postings per page. A lookup reads and verifies whole pages. */
  pagePostings: 64,
  /** The size of the values that pages are stored in. */
  chunkBytes: 2 ** 16,
};

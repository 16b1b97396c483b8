/** How the index of a shared log is divided. Runs of any size can be read, so these are no part of the format. */
export const RUN_SIZES = {
  /** A run ends when the log's count of entries, blocks or bytes reaches a multiple of the respective size. */
  entries: 2 ** 13,
  blocks: 2 ** 10,
  entryBytes: 2 ** 22,
  /** The number of runs that are merged into one. */
  merged: 8,
  /** The maximum number of postings in a merged run. Merging holds two copies of each, at about 15 bytes a copy. */
  postings: 2 ** 21,
  /** Postings per page. A lookup reads and verifies whole pages. */
  pagePostings: 64,
  /** The size of the values that pages are stored in. */
  chunkBytes: 2 ** 16,
};

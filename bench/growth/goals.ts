/** What a case times, its size n, and the highest ratio that meets its goal. */
export type Goal = readonly [title: string, n: number, goal: number];

/** The ratio of the time at 10 n to the time at n. Work that must visit n items is timed per item. */
export const GROWTH = {
  topN: ['a change below the first n rows of `topN`', 100, 2],
  liveJoin: ['a change of an unused field in a live join of n rows', 2000, 2],
  liveGroups: ['a change in live groups of n rows', 2000, 2],
  changesOf: ['one changed row in `changesOf` of n rows', 5000, 2],
  groupedJoin: ['a grouped join of n rows, per row', 2000, 2],
  cascade: ['a cascade to n rows, per row', 1000, 2],
  expiry: ['a write to another table after n rows have expired', 5000, 2],
  fork: ['a fork of n rows, one change and the merge', 10_000, 6],
  decideInMemory: ['a repeated decision on n events, in memory', 1000, 2],
  decideInFolder: ['a repeated decision on n events, in a folder', 1000, 2],
  run: ['`store.run` with an id, after n others', 1000, 2],
  timers: ['n due timers that run commands, per timer', 300, 2],
  effects: ['n events with an effect, until all are delivered, per event', 300, 2],
  replay: ['a replay of n commands, per command', 200, 2],
  timeouts: ['a step of `createFsm` that replaces one of n timeouts', 1000, 2],
  repeatedEntry: ['a repeated entry of `createFsm`, among n ids', 1000, 2],
  timerEntries: ['n due timeouts of `createFsm`, per timeout', 300, 2],
  setupEntries: ['`setupEntries` of a new leader with n rows', 1000, 2],
  restoreBackup: ['`restoreBackup` of n rows, per row', 500, 2],
  history: ['the history of a row among n batches', 2000, 2],
  storedHistory: ['the same after a restart, if its first batch had n rows', 100, 4],
  readAt: ['`readAt` of one row, n batches ago', 2000, 2],
  diff: ['a diff of n batches, per batch', 2000, 2],
  undo: ['an undo and a redo on a stack of n batches', 1000, 2],
  erase: ['an erasure in a folder of n batches, per batch', 1000, 2],
  backup: ['a backup, its restore and `verify` of n batches, per batch', 1000, 2],
  newRelease: ['opening n rows with a release that migrates them, per row', 1000, 2],
  planRelease: ['`planRelease` of that release, per row', 1000, 2],
  subscription: ['a named subscription that loads n rows, per row', 2000, 2],
  mirror: ['a mirror in SQLite that loads n rows, per row', 1000, 2],
  syncedList: ['one changed row in a synced list of n rows', 4000, 4],
  syncedClients: ['one changed row for n clients, per client', 10, 2],
  offline: ['an offline command behind n others', 800, 2],
  offlineStored: ['the same with IndexedDB', 200, 2],
  reconnect: ['sending n offline commands, per command', 300, 4],
} as const satisfies Record<string, Goal>;

/** The ratio to a baseline of the same size, for work whose growth says little. */
export const BASELINES = {
  firstDecision: ['the first decision on n events after a restart, against SQLite', 100, 7],
  join: ['a change of an unused field in `join`, against reading its n matches', 1000, 5],
  transactAsync: ['an update among n rows by `transactAsync`, against `transact`', 1000, 6],
  groupBy: ['an update among n rows with `groupBy`, against a fold of your own', 5000, 4],
  byMonth: ['a query that sums n rows by month, against a loop', 10_000, 4],
  anyOf: ['a query with `$or` of 100 pairs of values in n rows, against index scans', 10_000, 4],
  page: ['a page by a cursor in n rows with three sort values, against `page` of the table', 10_000, 4],
} as const satisfies Record<string, Goal>;

export const GOALS: Readonly<Record<string, Goal>> = { ...GROWTH, ...BASELINES };

/** The most measurements of each side of a case in a process. */
export const REPEATS_MAX = 10;

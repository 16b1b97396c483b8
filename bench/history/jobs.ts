import type { Job } from '../harness/launch.js';

/** The jobs for stores in memory. @param total retained row versions @param times measurements per read */
export function memoryJobs(total: number, times: number): readonly Job[] {
  const [cold, hot] = [Math.ceil(total / 10), Math.ceil(total / 1000)];
  const base = { rounds: 1, heap: Math.max(2048, Math.ceil(total / 250)), times };
  return [
    { ...base, part: 'head', rows: cold, versions: 10 },
    { ...base, part: 'views', rows: cold, versions: 2 },
    { ...base, part: 'views', rows: cold, versions: 10 },
    { ...base, part: 'views', rows: hot, versions: 1000 },
    { ...base, part: 'opening', rows: Math.ceil(total / 1000), versions: 10 },
    { ...base, part: 'opening', rows: Math.ceil(total / 100), versions: 10 },
    { ...base, part: 'opening', rows: cold, versions: 10 },
    { ...base, part: 'below', rows: cold, versions: 10 },
    { ...base, part: 'closing', rows: cold, versions: 10 },
    { ...base, part: 'compacting', rows: cold, versions: 10 },
  ];
}

/** The jobs for logs in files of these lengths. */
export function storedJobs(lengths: readonly number[], times: number, hasSqlite: boolean): readonly Job[] {
  const base = { heap: 4096, times, hasSqlite };
  const each = (part: string, rounds: number): Job[] => lengths.map((rows) => ({ ...base, part, rows, rounds }));
  return [
    ...each('storedWrite', 1),
    ...each('storedOpening', times),
    ...each('storedReads', 1),
    ...each('storedFollow', 1),
    ...each('storedCommands', Math.ceil(times / 3)),
    { ...base, part: 'storedCommits', rows: Math.min(50_000, ...lengths), rounds: 1 },
  ];
}

/** The jobs for logs in PostgreSQL of these lengths. */
export function postgresJobs(lengths: readonly number[], times: number): readonly Job[] {
  const each = (part: string, rounds: number): Job[] =>
    lengths.map((rows) => ({ heap: 4096, times, part, rows, rounds }));
  return [
    ...each('postgresWrite', 1),
    ...each('postgresOpening', times),
    ...each('postgresReads', 1),
    { heap: 4096, times, part: 'postgresCommits', rows: Math.min(50_000, ...lengths), rounds: 1 },
  ];
}

/** The jobs for single answers from the past of stores with these numbers of rows. @param updates batches of history */
export function pastJobs(
  sizes: readonly number[],
  updates: number,
  rounds: number,
  hasSqlite: boolean,
): readonly Job[] {
  const base = { heap: 4096, updates, far: (2 * updates) / 3, near: updates / 300, repeats: updates / 300 };
  const logs = ['folder', 'postgres'];
  const sqlite = hasSqlite ? ['sqlite'] : [];
  const each = (part: string, places: readonly string[], times = rounds): Job[] =>
    sizes.flatMap((rows) => places.map((place) => ({ ...base, part, place, rows, rounds: times })));
  return [
    ...each('pastWrite', [...logs, ...sqlite], 1),
    ...each('pastReads', logs),
    ...each('pastSqlite', sqlite),
    ...each('pastWholeStates', logs),
    ...each('pastFork', logs),
    ...each('pastTimeline', logs, 1),
    ...each('pastCommands', ['folder']),
  ];
}

import type { Job } from '../harness/launch.js';

/** The heap limit of a process in MiB, for the rows, their changes and the undo log. */
export function heapFor(rows: number): number {
  return Math.max(2048, Math.ceil(rows / 1_000_000) * 550);
}

export function memoryJobs(rows: number): readonly Job[] {
  const same = { rows, heap: heapFor(8 * rows), rounds: 1 };
  const none = { batches: 0 };
  return [
    { part: 'plainRows', ...same },
    ...[0, 1, 2, 3, 4].map((indexes) => ({ part: 'rowMemory', ...same, indexes, keep: none })),
    { part: 'rowMemory', ...same, indexes: 3, keep: 'all' },
    ...[1, 100].flatMap((size) => [false, true].map((indexed) => ({ part: 'versionMemory', ...same, size, indexed }))),
  ];
}

import type { Check } from '../fsm-contract.js';
import { entryChecks } from './entry-checks.js';
import type { LogPlace, SecondWriter } from './log-check.js';
import { snapshotChecks } from './snapshot-checks.js';

/** Options of `byteLogContract`. */
export interface ByteLogContractOptions {
  /** Prepares empty storage for a new log, such as a temporary folder. Called once for each check. */
  readonly create: () => Promise<LogPlace>;
  /**
   * What stops a writer when another process opens the log for writing. `lock`: that open rejects with `LogLocked`,
   * until the first writer closes the log. `fence`: it succeeds, and later appends of the first writer reject with
   * `Conflict`.
   */
  readonly secondWriter: SecondWriter;
}

/**
 * Checks that a log for `openStore` keeps what `ByteLog` promises: entries and snapshots are read back unchanged after
 * the log was closed, compacted or reset, and two processes cannot both write. It needs no test runner: each check is
 * a name and a function.
 *
 * @returns the checks
 *
 * @example
 * ```ts
 * import { mkdtemp, rm } from 'node:fs/promises';
 * import { tmpdir } from 'node:os';
 * import { join } from 'node:path';
 * import { fileLog } from 'memoir/log/file';
 * import { byteLogContract } from 'memoir/testing';
 *
 * const create = async () => {
 *   const dir = await mkdtemp(join(tmpdir(), 'log-'));
 *   return { open: () => fileLog({ dir }).open(), remove: () => rm(dir, { recursive: true }) };
 * };
 * const checks = byteLogContract({ create, secondWriter: 'lock' });
 * for (const { run } of checks) await run(); // in a test: for (const { name, run } of checks) it(name, run);
 * ```
 */
export function byteLogContract({ create, secondWriter }: ByteLogContractOptions): readonly Check[] {
  const checks = { ...entryChecks(secondWriter), ...snapshotChecks };
  return Object.entries(checks).map(([name, check]) => ({
    name,
    run: async () => {
      const place = await create();
      const log = await place.open();
      try {
        await check(log, place);
      } finally {
        // Ignore errors: the check may have closed the log, or made it fail.
        await log.close().catch(() => undefined);
        await place.remove?.();
      }
    },
  }));
}

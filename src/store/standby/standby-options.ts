import type { LogPlan } from '../../log/byte-log.js';
import type { Abort } from '../../platform/async/abort.js';
import { checkOptions, invalidDefinition as invalid, show } from '../../platform/errors.js';

/**
 * Whether a standby has loaded the state of the log and follows its writer. If it gets the lock while it is not warm,
 * it loads the state then, as a process without `standby` does.
 *
 * If its state may not be that of the log, a standby reports `isWarm: false` with the reason, and loads the state
 * again. That happens when:
 *
 * - the writer erases data or restores a snapshot;
 * - the writer changes the schema, with `addTable` or with the first timer of the store;
 * - the writer deletes batches before the standby has read them, or while a new projection may need them;
 * - the newest snapshot or the log is damaged, or cannot be read. The standby then tries again, at intervals of up to
 *   30 seconds.
 *
 * If the lock is released during a load, the standby takes it and finishes that load. If it has no state, or finds with
 * the lock that the state is wrong, it opens the folder as a process without the option does. Both cases take longer,
 * and lose nothing.
 */
export type StandbyState = { readonly isWarm: true } | { readonly isWarm: false; readonly reason: string };

/**
 * The option `standby` of `openStore`.
 *
 * Until it has the lock, a standby writes nothing, answers no read, and runs no effect, timer or upgrade. After the
 * takeover, it has the rows, history, transaction ids, consumers and deliveries that it would have after any other
 * start. A standby keeps no history, so it does not grow while it waits. The overlap needs twice the memory.
 *
 * Start only one standby. Of several, one takes the lock, and the others follow it and take over when it ends, even if
 * they are older releases. Only `fileLog` and `claimedLog` accept the option, and it helps only if both processes use
 * the same folder.
 *
 * Before it reports warm, a standby runs the checks of opening that need no lock: the schema, migrations, unique
 * indexes, references, and whether the log has the batches that a new projection needs. If one fails, `openStore`
 * rejects, and the old process keeps running. The old release can still break a new unique index or reference
 * afterwards. The standby then reports that it is not warm, and rejects. If that write is among the last ones, it
 * rejects at the takeover, and releases the folder. An upgrade or a fold that throws also fails only at the takeover.
 * Plan the release first, which runs them.
 *
 * The pause lasts from the old process's last write to the new one's first. These make it longer:
 *
 * - A projection is built, unless you rebuild online.
 * - A data upgrade runs, so use `migrate` where it is enough. If its release was rolled back, the batches since the
 *   upgrade are read.
 * - The old process finishes its work: effects, subscribers, `saveSnapshot`, `compact`, an erasure, a restore, or the
 *   last upload of `claimedLog`. Keep handlers short, and close with `handover`.
 * - The new process reads a backlog: pending and parked deliveries and, if `retain` is limited, the batches that a
 *   named consumer holds.
 * - The old process is killed. In another container, its lock lasts another 6 seconds. There, or with an `fsync` other
 *   than `'always'`, the newest log file is also rewritten.
 *
 * After a takeover, the history is on the disk and not in memory, as after opening from a fresh snapshot. The first
 * read of an event stream or of a row's history may have to index the newest log file, and `stateHash` has no hashes of
 * earlier offsets.
 *
 * `memoir supervise` replaces processes for you. If something else does, pass this option in every release. Start the
 * new process, wait until `onChange` reports `isWarm: true`, and stop the old one. `openStore` then resolves.
 */
export interface StandbyOptions {
  /**
   * Called when the standby is warm, so that the old process can be stopped, and when it is not warm for a new reason,
   * such as an erasure after which it loads the state again. Not called if the folder is free. Default: none.
   */
  readonly onChange?: ((state: StandbyState) => unknown) | undefined;
  /**
   * Ends the wait: `openStore` rejects with `WaitAborted`. It has no effect once the store has begun to open. Default:
   * none.
   */
  readonly signal?: Abort | undefined;
}

/** Checks the option `standby`. Returns undefined if it is off. @throws `DefinitionInvalid`, `OptionInvalid` */
export function standbyOptions(given: unknown, plan: LogPlan, hasSnapshot: boolean): StandbyOptions | undefined {
  if (given === undefined || given === false) return undefined;
  const options = given === true ? {} : given;
  if (typeof options !== 'object' || options === null)
    throw invalid('standby', `must be true, false or an object such as { onChange }, got ${show(given)}`);
  checkOptions('standby', options, ['onChange', 'signal']);
  const { onChange, signal } = options as StandbyOptions;
  if (onChange !== undefined && typeof onChange !== 'function')
    throw invalid('standby.onChange', `must be a function, got ${show(onChange)}`);
  if (signal !== undefined && typeof (signal as Partial<Abort> | null)?.addEventListener !== 'function')
    throw invalid('standby.signal', `must be an AbortSignal, got ${show(signal)}`);
  if ('join' in plan)
    throw invalid('standby', 'is not needed on a shared log, where every process follows the writer: leave it out');
  if (plan.standBy === undefined)
    throw invalid('standby', 'needs a log that has `standBy`, such as `fileLog`: use `waitForLock` for this log');
  if (hasSnapshot) throw invalid('standby', 'cannot be set together with `snapshot`, which needs an empty log');
  return { onChange, signal };
}

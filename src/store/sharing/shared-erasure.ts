import type { BlockLog } from '../../storage/blocks/block-log.js';
import { LogMoved } from '../../log/stored/log-moved.js';
import { MemoirError } from '../../platform/errors.js';
import type { ErasureLog } from '../../corrections/erasure/storage/erasure-log.js';
import { isOutdatedRead, type BlockReceiver } from './block-receiver.js';

/** The most attempts at an erasure while other processes erase, restore or compact the log. */
const ATTEMPTS = 20;

export interface SharedErasureParts {
  readonly blocks: BlockLog;
  readonly receiver: BlockReceiver;
  /** Runs a step that commits, and retries it after each conflict. */
  readonly repeat: <A>(step: () => Promise<A>) => Promise<A>;
  readonly sync: () => Promise<void>;
}

/**
 * Adapts an erasure to a shared log. If other processes commit transactions meanwhile, only its last step is retried.
 * If they change the history, the whole erasure restarts.
 */
export function sharedErasureLog(log: ErasureLog, parts: SharedErasureParts): ErasureLog {
  const { blocks, receiver, repeat, sync } = parts;
  let reloads = 0;
  const attempts = async <A>(work: () => Promise<A>): Promise<A> => {
    for (let left = ATTEMPTS; ; left--) {
      // The erasure must find a row that another process has just written.
      await sync();
      ({ reloads } = receiver);
      const { erasure } = blocks;
      const working = work();
      // A committed erasure changes the history in memory step by step, so a reload must wait for it.
      const isCommitted = (): boolean => receiver.reloads === reloads && blocks.erasure > erasure;
      receiver.beforeReload = async () => void (isCommitted() && (await Promise.allSettled([working])));
      try {
        return await working;
      } catch (error) {
        if (!canBeginAgain(error, receiver.reloads !== reloads)) throw error;
        if (left > 1) continue;
        const message =
          'other processes have changed the past of the log during each attempt to erase: try again later';
        throw new MemoirError('Conflict', message, { cause: error });
      }
    }
  };
  return {
    ...log,
    runExclusive: (work) => log.runExclusive(() => attempts(work)),
    repeat: (step) =>
      repeat(() => {
        if (receiver.reloads !== reloads) throw new MemoirError('LineageChanged', 'the log was read again');
        return step();
      }),
  };
}

/** @param isReloaded whether the state was replaced during the attempt, which can make any of its steps fail */
function canBeginAgain(error: unknown, isReloaded: boolean): boolean {
  if (error instanceof LogMoved || isOutdatedRead(error)) return true;
  if (!(error instanceof MemoirError)) return isReloaded;
  // Check the cause: the commit also fails with `LogRefused` if it cannot read the newest blocks.
  if (error.code === 'LogRefused') return canBeginAgain(error.cause, false);
  return isReloaded && error.code !== 'OutcomeUnknown';
}

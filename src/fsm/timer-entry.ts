import type { Meta } from '../core/facade.js';
import type { EntryInfo } from '../commands/command-types.js';
import { Rejection, rejectionReason } from '../commands/rejection.js';
import type { Firing, MachineSetup } from '../store/facade.js';
import { idOf, sortedMeta } from './entry-batch.js';
import { FIRE_TIMER } from './setup.js';
import type { Answer } from './types.js';

type Attempt = { readonly offset: number } | { readonly error: unknown };

/** What the applier does for one entry that fires a timer. */
export interface TimerEntryParts {
  readonly timers: MachineSetup['timers'];
  /** Commits the entry's batch with this input, or returns the error that rolls it back on every node. */
  readonly transact: (firing: Firing, meta: Meta) => Attempt;
  /** Appends a batch that changes nothing, and returns its offset. */
  readonly skip: () => number;
  readonly awaitsRebuild: (error: unknown) => boolean;
  readonly halt: (problem: string) => Error;
}

/** Fires the first due timer. A `Rejection` of its command completes the firing, and any other error parks it. */
export function applyTimerEntry(parts: TimerEntryParts, firing: Firing, info: EntryInfo): Answer<unknown> {
  const { timers, transact } = parts;
  const { index, term, at } = info;
  const entry = { command: FIRE_TIMER, index, term };
  const skip = (message: string): Answer<unknown> => ({ status: 'skipped', index, offset: parts.skip(), message });
  const timer = timers.find(firing, at);
  if (timer === undefined) return skip('its timer is no longer the first one that is due');
  if (timer.mismatch !== undefined) throw parts.halt(`this node cannot fire its timer: ${timer.mismatch}`);
  const done = transact(firing, sortedMeta({ ...timer.meta, ...entry, outcome: 'accepted' }));
  if ('offset' in done) return { status: 'accepted', index, offset: done.offset, value: undefined };
  if (timer.hasCommand && parts.awaitsRebuild(done.error)) {
    return skip('the command of its timer needs a projection that is being rebuilt');
  }
  const { code, message } = rejectionReason(done.error);
  const rejected = { ...entry, outcome: 'rejected', code };
  const completed =
    timer.hasCommand && done.error instanceof Rejection
      ? transact({ ...firing, isRejected: true }, sortedMeta({ ...timer.meta, ...rejected }))
      : done;
  const offset =
    'offset' in completed ? completed.offset : timer.park(completed.error, { id: idOf(index), meta: rejected });
  return { status: 'rejected', index, offset, code, message };
}

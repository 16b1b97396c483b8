import type { Observable } from 'rxjs';

import type { BlockLog } from '../../storage/blocks/block-log.js';
import type { SharedLogPlan } from '../../storage/blocks/shared-log.js';
import type { StoreWriter } from '../../core/store-writer.js';
import type { EffectParts } from './effects-feature.js';
import { watchMissingEffects } from './missing-effects.js';
import { OutboxProcessor } from './outbox-processor.js';
import { OutboxWriter } from './outbox-writer.js';
import { EffectLease } from './effect-lease.js';

interface Sharing {
  readonly log: BlockLog;
  /**
   * The command line sets `runsEffects` to false: it writes as a process of the program's release, but delivers
   * nothing. With `manual`, effects start paused, and the caller turns them on with `setActive`.
   */
  readonly plan: SharedLogPlan & { readonly runsEffects?: false | 'manual' };
  /** Tells whether this process writes, and whether its predecessor has resigned. */
  readonly election: { readonly changes: Observable<{ readonly role: string }>; readonly hasDeposed: boolean };
}

/**
 * @param isActive false if another process runs the effects for now
 * @param isAfterCrash true if the previous writer has not closed the log
 */
export function startEffects(
  parts: EffectParts,
  writer: Pick<StoreWriter, 'commit' | 'claim'>,
  isActive = true,
  isAfterCrash = false,
): OutboxProcessor | undefined {
  if (parts.outbox === undefined) return undefined;
  const owner = parts.logKind.node === undefined ? 'store' : 'node';
  const host = { owner, writer: new OutboxWriter(parts, writer) } as const;
  const processor = new OutboxProcessor(parts, parts.outbox, { ...host, claim: writer.claim });
  processor.setActive(isActive, isAfterCrash);
  return processor;
}

/** Runs the effects in the process that writes. If all of them do, a lease says which one. */
export function startSharedEffects(
  parts: EffectParts,
  writer: Pick<StoreWriter, 'commit'>,
  { log, plan, election }: Sharing,
): OutboxProcessor | undefined {
  const { outbox: reader } = parts;
  watchMissingEffects(parts, log, plan, election.changes);
  if (reader === undefined || plan.runsEffects === false) return undefined;
  if (plan.runsEffects === 'manual' || parts.settings.importing) return startEffects(parts, writer, false);
  const isShared = plan.writers === 'many';
  if (isShared) reader.outbox.process = log.process;
  const effects = startEffects(parts, writer, false)!;
  election.changes.subscribe(({ role }) => effects.setActive(role === 'writer', !isShared && election.hasDeposed));
  if (isShared) {
    const { takeoverMs } = plan;
    effects.useLease(new EffectLease({ log, takeoverMs, reader, writer: new OutboxWriter(parts, writer) }));
  }
  return effects;
}

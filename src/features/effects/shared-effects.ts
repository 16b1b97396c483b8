import type { BlockLog } from '../../log/blocks/block-log.js';
import type { SharedLogPlan } from '../../log/blocks/shared-log.js';
import { startEffects } from '../../full-store/compose-store.js';
import type { OutboxProcessor } from './outbox-processor.js';
import { OutboxWriter } from './outbox-writer.js';
import type { StoreParts } from '../../full-store/full-parts.js';
import { EffectLease } from './effect-lease.js';
import type { SharedWriter } from '../../full-store/sharing/shared-writer.js';
import type { WriterElection } from '../../full-store/sharing/writer-election.js';

/** Runs the effects in the process that writes. If all of them do, a lease says which one. */
export function startSharedEffects(
  parts: StoreParts,
  writer: SharedWriter,
  { log, plan, election }: { readonly log: BlockLog; readonly plan: SharedLogPlan; readonly election: WriterElection },
): OutboxProcessor | undefined {
  const { outbox: reader } = parts;
  if (reader === undefined) return undefined;
  const isShared = plan.writers === 'many';
  if (isShared) reader.outbox.process = log.process;
  const effects = startEffects(parts, writer, false)!;
  election.changes.subscribe(({ role }) => effects.setActive(role === 'writer'));
  if (isShared) {
    const { takeoverMs } = plan;
    effects.useLease(new EffectLease({ log, takeoverMs, reader, writer: new OutboxWriter(parts, writer) }));
  }
  return effects;
}

import type { BlockLog } from '../../log/blocks/block-log.js';
import type { SharedLogPlan } from '../../log/blocks/shared-log.js';
import { startEffects } from '../compose-store.js';
import type { OutboxProcessor } from '../../features/effects/outbox-processor.js';
import { OutboxWriter } from '../../features/effects/outbox-writer.js';
import { EffectLease } from '../../features/effects/effect-lease.js';
import type { FullParts } from '../full-parts.js';
import type { SharedWriter } from './shared-writer.js';
import type { WriterElection } from './writer-election.js';

/** Runs the effects in the process that writes. If all of them do, a lease says which one. */
export function startSharedEffects(
  parts: FullParts,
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

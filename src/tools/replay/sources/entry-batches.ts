import { metaOf, type EntryMeta } from '../../../fsm/entry-applier.js';
import type { AnyBatch } from '../../../log/batch.js';

/** The entry of a state machine that has made a batch. Undefined for a batch of a single store. */
export function entryOf(batch: AnyBatch): EntryMeta | undefined {
  const meta = metaOf(batch)!;
  return Number.isInteger(meta.term) && batch.id === String(meta.index) ? meta : undefined;
}

/**
 * The command of the program that an entry has run. Undefined for a skipped entry, and for memoir's entries, such as
 * timers and setup entries: a replay merges their batches, like those of a single store that have no command.
 */
export function commandOfEntry(
  { command, outcome }: EntryMeta,
  commands: ReadonlyMap<string, unknown>,
): string | undefined {
  if (command === undefined || outcome === 'skipped') return undefined;
  return commands.has(command) || !command.startsWith('memoir.') ? command : undefined;
}

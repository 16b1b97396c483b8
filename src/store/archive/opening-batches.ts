import type { LogEntry, WrittenSchema } from '../../log/byte-log.js';
import { sequencesOf } from '../../log/format/stored-entries.js';
import type { BatchSequences } from '../../log/system-catalog/sequences.js';
import { catalogChanges } from '../../log/system-catalog/kinds.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { EntryCursor, type EntrySource } from './entry-cursor.js';

/** Limits the reads for one state, since an upgrade can write many batches. */
const BATCHES_MAX = 100;

/** An entry without its rows and events. */
export interface EntryHead extends Pick<LogEntry, 'offset' | 'schema'> {
  readonly sequences: BatchSequences | undefined;
}

export function* readEntryHead(source: EntrySource, offset: number, pacer: Pacer): Steps<EntryHead> {
  const entry = yield* new EntryCursor(source, pacer).at(offset);
  return { offset, schema: entry.schema, sequences: Object.fromEntries(sequencesOf(entry)) };
}

/** The batches that a release writes when it opens a log. Their schema has its projections before these are built. */
interface Opening {
  /** The schema of the release before. */
  readonly earlier: WrittenSchema;
  /** The projections that are built so far. */
  readonly built: readonly string[];
}

/** Returns undefined unless `last` is one of the batches of an opening that has changed the schema. */
export function* openingUpTo(source: EntrySource, last: EntryHead, pacer: Pacer): Steps<Opening | undefined> {
  const oldest = Math.max(source.log.floor, last.offset - BATCHES_MAX);
  const built: string[] = [];
  let entry = last;
  while (entry.schema.fingerprint === last.schema.fingerprint) {
    const { isOfOpening, projections, converted } = catalogChanges(Object.entries(entry.sequences ?? {}));
    if (!isOfOpening || entry.offset <= oldest) return undefined;
    built.push(...converted, ...[...projections.keys()].filter((name) => projections.get(name) === 'current'));
    entry = yield* readEntryHead(source, entry.offset - 1, pacer);
  }
  return { earlier: entry.schema, built };
}

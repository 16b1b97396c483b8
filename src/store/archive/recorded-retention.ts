// A log records what it was set to retain. `retain` and `keep: 'all'` replace the record, and a store without them
// gives one only to a log that has none. No store deletes batches because of the record: it tells readers whether the
// writer does, and it keeps a writer that trims by default from deleting what the log retains.
// src/store/README.md#recorded-retention has the reasons.

import type { ByteLog, LogPlan } from '../../log/byte-log.js';
import type { RetentionRecorder } from '../../log/retention/retention-record.js';
import { isNarrower, type Keep } from '../../log/retention/retention-options.js';

/** The command line sets `recordsRetention` to false: its options are not those of the program. */
type RecordingPlan = LogPlan & { readonly recordsRetention?: false };

/** What 0.12 and earlier recorded for a log that retained only the batches that its processes kept in memory. */
const WINDOW = 'window';

/** Tells a log what to record with its next append. Call it before the log is read or written. */
export function recordRetention(retain: Keep | undefined, log: ByteLog & RetentionRecorder, plan: RecordingPlan): void {
  if (plan.recordsRetention === false) return;
  if (retain === undefined) log.retention?.setDefault('all');
  else log.retention?.replace(retentionText(retain));
}

/** Serializes a retention setting. Omits limits of `Infinity`, which JSON cannot represent. */
function retentionText(retain: Keep): string {
  if (retain === 'all') return retain;
  return JSON.stringify(retain, (_, value: unknown) => (value === Infinity ? undefined : value));
}

function parseRetention(text: string): Keep {
  return text.startsWith('{') ? (JSON.parse(text) as Keep) : 'all';
}

/** True if the log has a recorded retention that deletes old batches. */
export function recordsLimit({ retention }: RetentionRecorder): boolean {
  const text = retention?.text ?? 'all';
  return text === WINDOW || isNarrower(parseRetention(text), 'all');
}

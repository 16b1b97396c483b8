// A log records what it was set to retain, so that an option that is about memory does not delete its history.
// - `retain` and `keep: 'all'` replace the record. Other options only set it if the log has none.
// - Without them, a process never deletes batches that the record retains.
// docs/adr/059-recorded-retention.md has the reasons.

import type { ByteLog, LogPlan } from '../../log/byte-log.js';
import type { RetentionRecorder } from '../../log/retention/retention-record.js';
import { isNarrower, type Keep } from '../../log/retention/retention-options.js';
import type { FullSettings } from '../full-settings.js';

type RecordingLog = Pick<ByteLog, 'floor' | 'head' | 'history'> & RetentionRecorder;

/** The command line sets `recordsRetention` to false: its options are not those of the program. */
type RecordingPlan = LogPlan & { readonly recordsRetention?: false };

/** The recorded retention of a log that retains only the batches that its processes keep in memory. */
const WINDOW = 'window';

/**
 * Tells a log what to record with its next append. Call it before the log is read or written.
 *
 * @returns the settings, in which `keep` limits only the memory if the log was set to retain more
 */
export function recordRetention(settings: FullSettings, log: RecordingLog, plan: RecordingPlan): FullSettings {
  if (log.retention === undefined || plan.recordsRetention === false) return settings;
  const { retain } = settings;
  if (retain !== undefined && retain !== WINDOW) log.retention.replace(retentionText(retain));
  else log.retention.setDefault(firstRecord(log, retain === WINDOW));
  return retain === WINDOW && isKeepOverruled(settings, log) ? { ...settings, retain: undefined } : settings;
}

/** Sets the retention to record in the new log of a fork, which has only the options of its plan. */
export function recordSavedRetention(log: RecordingLog, { keep }: LogPlan): void {
  log.retention?.setDefault(firstRecord(log, typeof keep === 'object'));
}

/** The retention to assume for a log that has recorded none; undefined if it cannot be inferred. */
function firstRecord({ floor, head, history }: RecordingLog, hasKeep: boolean): string | undefined {
  // If the log still has its first batch, assume that it was meant to retain everything.
  if (hasKeep) return floor === 1 && head > 0 ? 'all' : WINDOW;
  if (history === 'all') return 'all';
  return head === 0 ? WINDOW : undefined;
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

/** Returns the log's recorded retention if it retains more than `limit` does; otherwise undefined. */
export function recordBeyond(limit: Keep, log: RecordingLog): Keep | undefined {
  const text = log.retention?.text ?? WINDOW;
  if (text === WINDOW) return undefined;
  const recorded = parseRetention(text);
  return isNarrower(limit, recorded) ? recorded : undefined;
}

/** For a store with `keep` alone: whether the log was set to retain more than that. If so, it warns. */
export function isKeepOverruled({ keep, warn }: FullSettings, log: RecordingLog): boolean {
  const recorded = recordBeyond(keep, log);
  if (recorded === undefined) return false;
  warn('RetentionUnstated', { path: 'retain' }, () => {
    const text = retentionText(recorded);
    const [what, option] = recorded === 'all' ? ['its whole history', "'all'"] : [text, text];
    return (
      `this log retains ${what}, so \`keep\` without \`retain\` limits only the memory. Add \`retain: ${option}\` to ` +
      `confirm that, or \`retain: ${retentionText(keep)}\` to delete the older batches for good`
    );
  });
  return true;
}

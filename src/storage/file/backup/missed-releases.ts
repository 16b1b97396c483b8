// A tenant catches up on missed releases only within its set of stores. Restored as a single store, it skips them.
import { inferHistory } from '../../../codecs/schema-history/add-release.js';
import { digestsOf, digestText, newestIn, type ListedRelease } from '../../../codecs/schema-history/listed-release.js';
import { RecordedReleases } from '../../../codecs/schema-history/release-records.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { createWarning } from '../../../platform/warnings.js';
import type { ReadableLog } from '../../../log/byte-log.js';
import { newestSchema, snapshotSchema } from '../../../log/format/stored-schemas.js';
import type { Host } from '../host/host.js';
import { contentsFolder } from './contents-id.js';
import { withFrozenFolder } from './frozen-folder.js';
import { readSetReleases, type SetReleases } from './set-releases.js';

type OnWarning = (warning: MemoirError) => void;

export function recordsOf(releases: SetReleases = {}): ReadonlyMap<number, string> {
  return new Map(Object.entries(releases).map(([position, text]) => [Number(position), text]));
}

/** The releases of a set that one of its stores has missed, except those with definitions that the store has seen. */
async function missedReleases(log: ReadableLog, records: ReadonlyMap<number, string>): Promise<ListedRelease[]> {
  if (records.size === 0) return [];
  const schema = (await newestSchema(log)) ?? (await snapshotSchema(log))?.schema;
  if (schema === undefined) return [];
  const history = inferHistory([schema]);
  const listed = new RecordedReleases(records).listed();
  const seen = newestIn(listed, history)?.number ?? 0;
  const known = new Set(history.releases.map(digestText));
  return listed.filter((one) => one.number > seen && one.isAbandoned !== true && !known.has(digestsOf(one)[0]));
}

export async function checkMissedReleases(log: ReadableLog, releases: SetReleases | undefined, onMissed: OnWarning) {
  report(await missedReleases(log, recordsOf(releases)), onMissed);
}

export async function warnOfMissedReleases(
  host: Host,
  dir: string,
  options: { readonly laterReleases?: string | undefined; readonly onWarning?: OnWarning | undefined },
): Promise<void> {
  if (options.laterReleases === 'forget') return;
  // The restore itself reports a folder that it cannot read.
  report(await missedInFolder(host, dir).catch(() => []), options.onWarning ?? platform.onError);
}

export function refuseMissedReleases({ message }: Error): never {
  throw new MemoirError('SchemaIncompatible', message, { reason: 'ReleasesMissed' });
}

export async function missedInFolder(host: Host, dir: string): Promise<ListedRelease[]> {
  const records = recordsOf(await readSetReleases(host.disk, await contentsFolder(host.disk, dir)));
  if (records.size === 0) return [];
  return withFrozenFolder(host, dir, ({ log }) => missedReleases(log, records), Number.MAX_VALUE);
}

function report(missed: readonly ListedRelease[], onMissed: OnWarning): void {
  if (missed.length === 0) return;
  const message =
    `the store was closed during release ${missed.map(({ number }) => number).join(' and ')} of its set, and only a ` +
    'set applies missed defaults and renames. Restore it into a new root folder with --store, or the option `store`';
  onMissed(createWarning('ReleasesMissed', {}, message));
}

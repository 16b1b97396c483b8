import { avro } from '../../../codecs/avro/avro-codec.js';
import { json } from '../../../codecs/json/json-codec.js';
import { allIdentities } from '../../../codecs/schema-history/schema-history.js';
import type { StoreSchema } from '../../../codecs/schema/store-schema.js';
import { MemoirError, show } from '../../../platform/errors.js';
import type { ReadableLog, WrittenSchema } from '../../../log/byte-log.js';
import { schemaInNotes } from '../../../log/format/schema-notes.js';
import { readSnapshotHeader } from '../../../log/format/snapshot-decoder.js';
import { entryAt, sequencesOf } from '../../../log/format/stored-entries.js';
import { upgradesIn } from '../../../log/system-catalog/upgrade-progress.js';
import { readIntactSnapshot } from './verify-contents.js';

/**
 * For a restore up to `offset`, returns the schema that records the later releases, or undefined to forget them. There
 * is no default, since each choice gives wrong values to either the old or the new release.
 *
 * @throws (rejects) `OptionInvalid`, `Damaged`
 */
export async function schemaToKeep(
  log: ReadableLog,
  offset: number,
  choice: 'keep' | 'forget' | undefined,
): Promise<WrittenSchema | undefined> {
  if (choice === 'forget' || offset === 0) return undefined;
  const newest = await log.newestSchema?.();
  if (newest === undefined) return undefined;
  if (releaseCount(schemaInNotes(newest.notes)) <= releaseCount(await schemaAt(log, offset))) return undefined;
  await refuseLaterUpgrade(log, offset);
  if (choice === 'keep') return newest;
  const message =
    `the backup knows releases after offset ${offset}: set laterReleases (--later-releases) to "keep" to go on with ` +
    'the newest program, with their renames and drops, or to "forget" to go back to the program of that moment';
  throw new MemoirError('OptionInvalid', message, { offset });
}

/** The snapshots that record no release made after an offset. */
export async function snapshotsUpTo(log: ReadableLog, offset: number, snapshots: readonly number[]): Promise<number[]> {
  const numberIn = ({ record }: StoreSchema): number => record?.history.releases.at(-1)?.number ?? 0;
  const newest = numberIn(await schemaAt(log, offset));
  const known: number[] = [];
  for (const one of snapshots) {
    const { schema } = readSnapshotHeader(await readIntactSnapshot(log, one), [avro, json]);
    if (numberIn(schema) <= newest) known.push(one);
  }
  return known;
}

/** True if the snapshot records a release after `offset` that drops data or has a migration step for rows. */
export async function hasLostValues(log: ReadableLog, offset: number, snapshot: Uint8Array): Promise<boolean> {
  const history = readSnapshotHeader(snapshot, [avro, json]).schema.record?.history;
  if (history === undefined) return false;
  const next = releaseCount(await schemaAt(log, offset));
  return (
    allIdentities(history).some(({ dropped = -1 }) => dropped >= next) ||
    history.tables.some(({ versions }) => versions.slice(1).some(({ since }) => since >= next))
  );
}

/** @throws `OptionInvalid` */
export function checkLaterReleases(choice: unknown, at: unknown): void {
  if (choice === undefined) return;
  if (choice !== 'keep' && choice !== 'forget')
    throw new MemoirError('OptionInvalid', `laterReleases must be "keep" or "forget", got ${show(choice)}`);
  if (at === undefined) throw new MemoirError('OptionInvalid', 'laterReleases needs the option at');
}

function releaseCount({ record }: StoreSchema): number {
  return record?.history.releases.length ?? 1;
}

async function schemaAt(log: ReadableLog, offset: number): Promise<StoreSchema> {
  if (offset < log.floor && (await log.shelf.list()).includes(offset))
    return readSnapshotHeader(await readIntactSnapshot(log, offset), [avro, json]).schema;
  return schemaInNotes((await entryAt(log, Math.max(offset, log.floor)))!.schema.notes);
}

/** Throws if a data upgrade ran after `offset`. It would have to rerun, but later releases may drop its input. */
async function refuseLaterUpgrade(log: ReadableLog, offset: number): Promise<void> {
  for await (const entry of log.read(offset + 1)) {
    const [name] = upgradesIn(new Map(sequencesOf(entry)));
    if (name === undefined) continue;
    const message =
      `the releases after offset ${offset} cannot be kept, since the upgrade ${show(name)} has to run again: set ` +
      'laterReleases (--later-releases) to "forget". Then use the program of that moment, or open the log with ' +
      'each later release in turn';
    throw new MemoirError('OptionInvalid', message, { offset });
  }
}

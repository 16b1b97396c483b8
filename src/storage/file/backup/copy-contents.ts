import { avro } from '../../../codecs/avro/avro-codec.js';
import { asChunks } from '../../../codecs/bytes/byte-arrays.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { MemoirError } from '../../../platform/errors.js';
import type {
  ByteLog,
  ConsumerPosition,
  LogCaps,
  LogEntry,
  ReadableLog,
  WrittenSchema,
} from '../../../log/byte-log.js';
import { batchFormat } from '../../../log/format/batch-schema.js';
import { codecOf, schemaInNotes } from '../../../log/format/schema-notes.js';
import type { RetentionRecorder } from '../../../log/retention/retention-record.js';
import type { IndexableLog } from '../../../log/stored/indexed-log.js';
import { skippedSnapshot, type Skipped } from '../../../log/history/skipped.js';
import { isDamage } from '../node/node-snapshots.js';
import { isLogOfNode, isNeededByNode } from '../upgrade/old-node-logs.js';
import type { BackupRecord } from './backup-record.js';
import type { SetReleases } from './set-releases.js';
import { missingStateError, readIntactSnapshot, usableSnapshots } from './verify-contents.js';

/** A log as it was at one moment, whatever its program appends, compacts or erases afterwards. */
export interface FrozenLog {
  readonly log: ReadableLog & RetentionRecorder & { readonly erasure: number };
  readonly positions: readonly ConsumerPosition[];
  /** True if consumers continue from their positions in the copy. Otherwise, these become invalid. */
  readonly movesConsumers?: boolean;
  /** In the folder of a node: grows with each deletion of history, which a backup treats as an erasure. */
  readonly deletions?: number;
  readonly isOfNode?: boolean;
  /** Present for the data of a diverged node of memoir 0.13 or earlier: the first entry that differs. */
  readonly divergedAt?: number;
  /** The releases of the set of stores (tenants) that this log or backup belongs to, if any. */
  readonly releases?: SetReleases | undefined;
  /** Set if the log is a backup itself. */
  readonly record?: BackupRecord | undefined;
}

/**
 * Identifies the original log. For a backup that is its source, because a backup's own lineage changes with each
 * erasure in the source.
 */
export function originOf({ log, record, deletions = 0, divergedAt }: FrozenLog): BackupRecord {
  const { lineage, erasure } = record ?? log;
  return { lineage, erasure: erasure + deletions, head: log.head, ...(divergedAt !== undefined && { divergedAt }) };
}

/** The part of a log that a copy writes to. */
export interface CopyTarget
  extends
    Pick<ByteLog, 'lineage' | 'append' | 'recordSchema' | 'recordCompaction' | 'shelf' | 'positions'>,
    RetentionRecorder,
    Pick<IndexableLog, 'endSegment'> {
  readonly caps: Omit<LogCaps, 'durability'>;
}

/** Called with the size of each piece that was read. It can throw to stop the work. */
export type OnRead = (bytes: number) => void;

export interface CopySettings {
  /** The codecs that rows may be written with. */
  readonly codecs: readonly ByteCodec[];
  readonly onRead?: OnRead;
  /** If set, damaged snapshots that the copy does not need are left out, and added to this list. */
  readonly skipped?: Skipped[];
}

/** Entries are appended in groups of this size, in bytes. A read of one entry may load its whole group. */
const GROUP_BYTES = 2 ** 15;

/**
 * Copies entries, schemas, snapshots and the positions of consumers, with one snapshot or group in memory at a time.
 * What a store knows of its erasures is part of these. Indexes are derived, and the next writer builds them.
 *
 * @param to an empty log whose next offset is the floor of the source
 * @throws (rejects) `Damaged`, `FormatUnknown`, `LogRefused`
 */
export async function copyContents(
  settings: CopySettings,
  source: Pick<FrozenLog, 'positions' | 'movesConsumers'> & { readonly log: ReadableLog & RetentionRecorder },
  to: CopyTarget,
): Promise<void> {
  const from = source.log;
  const snapshots = await usableSnapshots(from);
  if (from.floor > 1 && snapshots.length === 0) throw missingStateError(from);
  await copyEntries(settings, from, to, from.floor);
  const copied = await copySnapshots(settings, from, to, snapshots);
  if (from.floor > 1 && copied === 0) throw missingStateError(from);
  const { compactedBefore = 0 } = from;
  if (compactedBefore > from.floor) await to.recordCompaction?.(compactedBefore);
  const positions =
    source.movesConsumers === true ? positionsFor(to.lineage, from, source.positions) : source.positions;
  if (positions.length > 0) await to.positions!.save(positions);
}

/** Copies the entries from the offset `first` on, the newest schema, and the retention setting. */
export async function copyEntries(
  { codecs, onRead }: CopySettings,
  from: ReadableLog & RetentionRecorder & Pick<IndexableLog, 'schemas'>,
  to: CopyTarget,
  first: number,
): Promise<void> {
  to.retention?.replace(from.retention?.text);
  const schemas = new Map<string, WrittenSchema>();
  // A snapshot that is still being saved is not listed yet, but the source has begun a segment after it.
  const listed = await from.shelf.list();
  const later = (from.schemas?.() ?? []).map((range) => range.from - 1).filter((end) => end > (listed[0] ?? 0));
  const ends = new Set([...listed, ...later]);
  for await (const group of inGroups(from.read(first), ends)) {
    const { schema, offset } = group[0]!;
    if (ends.has(offset - 1)) to.endSegment?.(offset - 1);
    if (!schemas.has(schema.fingerprint)) schemas.set(schema.fingerprint, withCurrentFrames(schema, codecs));
    for (const entry of group) checkSize(entry, to);
    const bodies = group.map(({ body }) => body);
    onRead?.(bodies.reduce((sum, { length }) => sum + length, 0));
    await to.append(bodies, schemas.get(schema.fingerprint)!);
  }
  // A release can be recorded without an entry.
  const newest = await from.newestSchema?.();
  if (newest !== undefined) await to.recordSchema?.(withCurrentFrames(newest, codecs));
}

/** Returns how many were copied. @param snapshots oldest first */
export async function copySnapshots(
  { onRead, skipped }: CopySettings,
  from: ReadableLog,
  to: CopyTarget,
  snapshots: readonly number[],
): Promise<number> {
  let copied = 0;
  for (const offset of snapshots) {
    const bytes = await readIntactSnapshot(from, offset).catch(async (error: unknown) => {
      if (skipped === undefined || !isDamage(error)) throw error;
      if (await isNeededByNode(offset, snapshots, () => isLogOfNode(from))) throw error;
      skipped.push(skippedSnapshot(offset));
      return undefined;
    });
    if (bytes === undefined) continue;
    onRead?.(bytes.length);
    await to.shelf.save(offset, asChunks(bytes));
    copied++;
  }
  return copied;
}

/** The positions of consumers for a copy with another lineage. Those that were invalid stay so. */
export function positionsFor(
  lineage: string,
  log: Pick<ReadableLog, 'lineage' | 'head'>,
  positions: readonly ConsumerPosition[],
): readonly ConsumerPosition[] {
  const isValid = (one: ConsumerPosition): boolean => one.lineage === log.lineage && one.offset <= log.head;
  return positions.map((one) => (isValid(one) ? { ...one, lineage } : one));
}

/** Splits entries into groups of up to `GROUP_BYTES`, each with a single schema. @param ends end a group, too */
async function* inGroups(
  entries: AsyncIterable<LogEntry>,
  ends: ReadonlySet<number>,
): AsyncGenerator<readonly LogEntry[]> {
  let group: LogEntry[] = [];
  let bytes = 0;
  for await (const entry of entries) {
    const fits = bytes + entry.body.length <= GROUP_BYTES && entry.schema.fingerprint === group[0]?.schema.fingerprint;
    if ((!fits || ends.has(entry.offset - 1)) && group.length > 0) {
      yield group;
      group = [];
      bytes = 0;
    }
    group.push(entry);
    bytes += entry.body.length;
  }
  if (group.length > 0) yield group;
}

/** Regenerates the Avro schema for the current frame layout. Format 1 and erased logs frame batches differently. */
function withCurrentFrames(schema: WrittenSchema, codecs: readonly ByteCodec[]): WrittenSchema {
  const { notes } = schema;
  const codec = codecs.find(({ name }) => name === notes['memoir.codec']) ?? codecOf(notes, avro);
  return { ...schema, avro: batchFormat(codec, schemaInNotes(notes)).schema.avro };
}

function checkSize({ offset, body }: LogEntry, { caps }: CopyTarget): void {
  const limit = caps.rebuildBytesMax ?? caps.bodyBytesMax;
  if (body.length <= limit) return;
  const message =
    `batch ${offset} has ${body.length} bytes, and the new log takes at most ${limit}: ` +
    'compact the history up to this batch, or move a snapshot instead';
  throw new MemoirError('LogRefused', message, { offset, limit, actual: body.length });
}

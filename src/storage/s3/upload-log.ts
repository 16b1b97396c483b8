// Uploads batches, schemas and snapshots, and returns the state that names them. The caller commits it.
import type { ReadableLog, WrittenSchema } from '../../log/byte-log.js';
import { originOf, type FrozenLog } from '../file/backup/copy-contents.js';
import { isSameList } from '../file/backup/set-releases.js';
import { oldestRetained } from '../../log/position.js';
import { encodePositions } from '../../log/format/consumer-positions.js';
import type { BackupState, Chain, Generation } from './backup-state.js';
import { encodeRanges, writeRange } from './batch-ranges.js';
import { encodeJson, writeBlob, type Upload } from './blobs.js';
import { describeBatch } from './continuity.js';
import { releaseOf, type SourceSnapshots } from './source-snapshots.js';

/** What one commit reads from, and writes to. */
export interface Transfer {
  readonly upload: Upload;
  readonly log: ReadableLog;
  readonly snapshots: SourceSnapshots;
  readonly now: () => number;
}

export async function generationOf(
  source: FrozenLog,
  number: number,
  environment: string | undefined,
): Promise<Generation> {
  const { log, positions } = source;
  return {
    number,
    ...originOf(source),
    last: await describeBatch(log, log.head),
    environment,
    schema: (await log.newestSchema?.())?.fingerprint,
    retention: log.retention?.text,
    compactedBefore: oldestRetained(log) > 1 ? oldestRetained(log) : undefined,
    consumers: new TextDecoder().decode(encodePositions(positions)),
  };
}

/** Updates the recorded releases of a tenant's set. Returns `state` itself if there are none, or they are unchanged. */
export function withSetReleases(state: BackupState, { releases }: FrozenLog): BackupState {
  if (releases === undefined || isSameList(releases, state.chain.releases)) return state;
  return { ...state, chain: { ...state.chain, releases } };
}

/** Adds the batches from an offset to the head of the current generation, and all that they need to be restored. */
export async function uploadLog(transfer: Transfer, state: BackupState, first: number): Promise<BackupState> {
  const { upload, log } = transfer;
  // Snapshots first, since the program removes them sooner than batches.
  let { chain } = await uploadReleases(transfer, state);
  const recent = [...state.recent];
  for await (const range of encodeRanges(log.read(first, state.current.head))) {
    chain = await withSchema(upload, chain, range.schema);
    recent.push(await writeRange(upload, range));
  }
  chain = await withSchema(upload, chain, await log.newestSchema?.());
  return { ...state, chain, recent };
}

async function withSchema(upload: Upload, chain: Chain, schema: WrittenSchema | undefined): Promise<Chain> {
  if (schema === undefined || schema.fingerprint in chain.schemas) return chain;
  const { avro, notes, fingerprint } = schema;
  const blob = await writeBlob(upload, encodeJson({ avro, notes, fingerprint }));
  return { ...chain, schemas: { ...chain.schemas, [fingerprint]: blob } };
}

/** Adds the first snapshot of each release: nodes of memoir 0.13 or earlier have converted states without a batch. */
async function uploadReleases(transfer: Transfer, before: BackupState): Promise<BackupState> {
  let state = before;
  const from = state.chain.snapshots.at(-1)?.offset ?? 0;
  for (const { offset, release } of await transfer.snapshots.list(transfer.log, from))
    if (release !== state.chain.snapshots.at(-1)?.release) state = await uploadSnapshot(transfer, state, offset);
  return state;
}

/** Returns the same state if the snapshot is damaged. */
export async function uploadSnapshot(transfer: Transfer, state: BackupState, offset: number): Promise<BackupState> {
  const { upload, log, snapshots, now } = transfer;
  const { chain, current } = state;
  const content = await snapshots.read(log, offset);
  if (content === undefined) return state;
  const blob = await writeBlob(upload, content);
  const snapshot = { offset, release: releaseOf(content), generation: current.number, uploadedAt: now(), ...blob };
  return { ...state, chain: { ...chain, snapshots: [...chain.snapshots, snapshot] } };
}

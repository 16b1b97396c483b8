import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { batchFormatFor } from '../../snapshots/encoding/encoding-feature.js';
import { SlicedRead } from '../../history/sliced-read.js';
import { offsetsIn, type OffsetRange } from '../../log/history/archive.js';
import type { ByteLog, LogPlan } from '../../log/byte-log.js';
import { lineageOfCopy } from '../../log/lineage.js';
import { usesTimers } from '../../log/system-catalog/timers.js';
import { invalidDefinition as invalid, MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { platform } from '../../platform/platform.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { withoutOldValues } from '../../txn/metadata/erases.js';
import { recordRetention } from '../archive/recorded-retention.js';
import type { FullParts } from '../full-parts.js';
import { checkPlan } from '../opening/open-log.js';
import { snapshotOf, wholeStateAt } from './whole-state.js';

/** Batches are appended in groups of about this size. */
const GROUP_BYTES = 2 ** 20;

interface Target extends Pick<LogPlan, 'codec'> {
  readonly log: ByteLog;
}

/** Implements `save`. @param check throws if the fork has closed */
export async function saveFork(parts: FullParts, plan: LogPlan, check: () => void): Promise<void> {
  checkPlan(plan);
  if ('join' in plan) throw invalid('log', 'a fork cannot be saved to a shared log: use `fileLog({ dir })`');
  check();
  const { head, floor } = parts.log;
  const read = new SlicedRead(parts, undefined);
  const release = parts.retention.pinBatches('save()', () => floor);
  let log: ByteLog | undefined;
  try {
    log = await plan.open();
    check();
    if (log.head > 0)
      throw new MemoirError('LogNotEmpty', `the log already has data up to offset ${log.head}: save to a new folder`);
    recordRetention(undefined, log, plan);
    const target = { log, codec: plan.codec };
    if (head > 0) await read.run((pacer) => writeHistory(parts, target, head, pacer)).finally(check);
  } finally {
    release();
    await log?.close();
  }
}

/** Writes the oldest retained state, the batches after it, and the state at the head, from which the log will open. */
function* writeHistory(parts: FullParts, target: Target, head: number, pacer: Pacer): Steps<void> {
  const { log, codec } = target;
  // The saved log gets a new lineage, because the fork can continue and diverge from it.
  const lineage = lineageOfCopy(platform.lineage());
  function* writeState(offset: number, write: (chunks: AsyncIterable<Uint8Array>) => Promise<void>): Steps<void> {
    const state = yield* wholeStateAt(parts, offset, pacer);
    try {
      yield* settled(write(snapshotOf(parts, state, codec, lineage).chunks()));
    } finally {
      state.pinned.release();
    }
  }
  // Rows of tables that the definitions lack are known only from the origin on.
  const from = parts.metadata.capture().unknown.isEmpty ? parts.retained.retainedFrom : parts.log.floor;
  yield* writeState(from - 1, (snapshot) => log.begin({ lineage, offset: from - 1, snapshot }));
  if (from > head) return;
  yield* writeBatches(parts, target, { from, to: head }, pacer);
  yield* writeState(head, (chunks) => log.shelf.save(head, chunks));
}

function* writeBatches(parts: FullParts, { log, codec }: Target, range: OffsetRange, pacer: Pacer): Steps<void> {
  const { settings, engine, metadata, retained } = parts;
  const current = currentSchema({ ...settings, definitions: definitionsOf(engine) });
  const { encoder, schema } = batchFormatFor(codec, current, usesTimers(metadata.sequences));
  const batches = retained.reader(pacer);
  let group: Uint8Array[] = [];
  let bytes = 0;
  for (const offset of offsetsIn(range)) {
    const body = encoder.encode(withoutOldValues(yield* batches.at(offset)));
    group.push(body);
    bytes += body.length;
    if (bytes < GROUP_BYTES && offset < range.to) continue;
    yield* settled(log.append(group, schema));
    group = [];
    bytes = 0;
  }
}

import type { ByteLog } from '../../../core/facade.js';
import { expectEqual, expectRejection } from './expectations.js';
import { bodiesAfter, bodiesOf, SCHEMA, type LogCheck } from './log-check.js';

const encoder = new TextEncoder();

async function* chunks(...texts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) {
    await Promise.resolve();
    yield encoder.encode(text);
  }
}

async function* interrupted(): AsyncGenerator<Uint8Array> {
  yield* chunks('half');
  throw new Error('the snapshot was interrupted');
}

async function expectInterruption(work: Promise<void>, what: string): Promise<void> {
  const message = await work.then(String, String);
  expectEqual(message.includes('interrupted'), true, `whether ${what} rejects with the error of the snapshot`);
}

async function save(log: ByteLog, offsets: readonly number[]): Promise<void> {
  await log.append(bodiesAfter(log.head, Math.max(...offsets)), SCHEMA);
  for (const offset of offsets) await log.shelf.save(offset, chunks('snapshot ', String(offset)));
}

const listsSnapshots: LogCheck = async (log, place) => {
  await save(log, [1, 3, 2]);
  await log.shelf.save(1, chunks('another'));
  expectEqual(await log.shelf.list(), [3, 2, 1], 'snapshots');
  expectEqual(await log.shelf.open(3), encoder.encode('snapshot 3'), 'snapshot 3');
  expectEqual(await log.shelf.open(1), encoder.encode('another'), 'a snapshot that was replaced');
  await expectRejection(
    log.shelf.open(7),
    { code: 'OffsetInvalid', offset: 7 },
    'opening a snapshot that is not there',
  );
  await log.close();
  const again = await place.open();
  expectEqual(await again.shelf.list(), [3, 2, 1], 'snapshots when opened again');
  await again.close();
};

const prunesSnapshots: LogCheck = async (log) => {
  await save(log, [1, 2, 3, 4, 5]);
  await log.shelf.prune(3, 0);
  expectEqual(await log.shelf.list(), [5, 4, 3], 'snapshots from offset 3 on');
  await log.shelf.prune(100, 1);
  expectEqual(await log.shelf.list(), [5], 'the newest snapshot');
};

const setsAside: LogCheck = async (log, place) => {
  await save(log, [1, 2, 3]);
  await log.shelf.setAside(2);
  expectEqual(await log.shelf.list(), [3, 1], 'snapshots');
  await log.shelf.prune(4, 2);
  expectEqual(await log.shelf.list(), [3, 1], 'the newest two snapshots');
  await log.close();
  const again = await place.open();
  expectEqual(await again.shelf.list(), [3, 1], 'snapshots when opened again');
  await again.close();
};

const isCompleteOrAbsent: LogCheck = async (log) => {
  await log.append(bodiesAfter(0, 1), SCHEMA);
  await expectInterruption(log.shelf.save(1, interrupted()), '`save`');
  expectEqual(await log.shelf.list(), [], 'snapshots');
};

const resets: LogCheck = async (first, place) => {
  let log = first;
  await log.append(bodiesAfter(0, 30, 'a text that is long enough for several files'), SCHEMA);
  await log.shelf.save(4, chunks('old'));
  for (const [offset, lineage] of [
    [20, 'b'],
    [100, 'c'],
    [100, 'd'],
    [0, 'e'],
  ] as const) {
    await log.begin({ lineage, offset, snapshot: chunks('snapshot ', lineage) });
    for (const when of ['after the reset', 'when opened again']) {
      expectEqual([log.lineage, log.floor, log.head], [lineage, offset + 1, offset], `lineage, floor and head ${when}`);
      expectEqual(await bodiesOf(log), [], `entries ${when}`);
      await expectRejection(bodiesOf(log, offset + 2), { code: 'OffsetInFuture' }, `reading after the head ${when}`);
      expectEqual(await log.shelf.list(), [offset], `snapshots ${when}`);
      expectEqual(await log.shelf.open(offset), encoder.encode(`snapshot ${lineage}`), `the snapshot ${when}`);
      await log.close();
      log = await place.open();
    }
    await log.append(bodiesAfter(offset, 3), SCHEMA);
    await log.close();
    log = await place.open();
    expectEqual([log.lineage, log.floor, log.head], [lineage, offset + 1, offset + 3], 'lineage, floor and head');
    expectEqual(await bodiesOf(log), bodiesAfter(offset, 3), 'entries after the snapshot');
  }
  await log.close();
};

const resetsCompletelyOrNotAtAll: LogCheck = async (log, place) => {
  await log.append(bodiesAfter(0, 3), SCHEMA);
  const { lineage } = log;
  await expectInterruption(log.begin({ lineage: 'b', offset: 9, snapshot: interrupted() }), '`begin`');
  await log.append(bodiesAfter(3, 1), SCHEMA);
  await log.close();
  const again = await place.open();
  expectEqual([again.lineage, again.floor, again.head], [lineage, 1, 4], 'lineage, floor and head');
  expectEqual(await again.shelf.list(), [], 'snapshots');
  await again.close();
};

export const snapshotChecks: Readonly<Record<string, LogCheck>> = {
  'lists snapshots, newest first, and replaces one of the same offset': listsSnapshots,
  'removes old snapshots, except for the newest': prunesSnapshots,
  'no longer lists a snapshot that was set aside': setsAside,
  'does not list a snapshot whose writing failed': isCompleteOrAbsent,
  'starts again from a snapshot, and appends after it': resets,
  'is unchanged if the snapshot of a reset cannot be read': resetsCompletelyOrNotAtAll,
};

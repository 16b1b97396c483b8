import { join } from 'node:path';

import { fileLog } from 'memoir/log/file';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { collect } from '../../../support/async/async-iterables.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { TestProcesses } from '../../../support/processes/test-processes.js';

let processes: TestProcesses;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/file-log-writer.ts');
});
afterAll(() => processes.remove());

describe('a follower', () => {
  it('in another process reads all entries across segments, and continues after the writer was killed', async () => {
    const follower = processes.start('followed', 'follow');
    for (let round = 1; round <= 3; round++) {
      const writer = processes.start('followed', 'write');
      await writer.until(() => writer.have > 60 * round);
      await follower.until(() => follower.have >= 60 * round);
      await writer.kill();
    }
    const log = await fileLog({ dir: join(processes.dir, 'followed') }).open();
    await follower.until(() => follower.have === log.head);
    await log.close();
    await follower.kill();
    const offsets = follower.lines.filter((line) => line.startsWith('have ')).map((line) => Number(line.slice(5)));
    expect(offsets).toEqual(Array.from({ length: log.head }, (_, i) => i + 1));
    expect(follower.lines.filter((line) => line.startsWith('wrong'))).toEqual([]);
  });

  it('fails with OffsetCompacted if unread entries were removed', async () => {
    const plan = fileLog({ dir: join(processes.dir, 'overtaken'), segmentBytes: 500, fsync: 'never' });
    const log = await plan.open();
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    const reader = await plan.follow();
    expect((await collect(reader.read(1))).map(({ offset }) => offset)).toEqual([1, 2]);
    for (let i = 0; i < 30; i++) await log.append(bodiesAfter(log.head, 4), schemaOf('a'));
    await log.compact(100);
    await reader.look();
    expect([reader.floor, reader.head]).toEqual([log.floor, log.head]);
    const next = reader.follow(3)[Symbol.asyncIterator]().next();
    await expect(next).rejects.toMatchObject({ code: 'OffsetCompacted', requested: 3, floor: log.floor });
    await log.close();
    await reader.close();
  });

  it('fails with LineageChanged if a new writer takes over and cannot rule out lost entries', async () => {
    const dir = join(processes.dir, 'renewed');
    const first = fileLog({ dir, fsync: 'never' });
    const log = await first.open();
    await log.append(bodiesAfter(0, 3), schemaOf('a'));
    const reader = await first.follow();
    const entries = reader.follow(1)[Symbol.asyncIterator]();
    for (let i = 1; i <= 3; i++) expect((await entries.next()).value).toMatchObject({ offset: i });
    // The new writer takes the first one for dead.
    const second = await fileLog({ dir, host: { isAlive: () => Promise.resolve(false) } }).open();
    expect(second.lineage).not.toBe(log.lineage);
    await second.append(bodiesAfter(3, 1), schemaOf('a'));
    await expect(entries.next()).rejects.toMatchObject({ code: 'LineageChanged', requested: log.lineage });
    await second.close();
    await reader.close();
    await log.close();
  });

  it('can be opened before the log exists', async () => {
    const plan = fileLog({ dir: join(processes.dir, 'missing') });
    const reader = await plan.follow();
    expect([reader.lineage, reader.floor, reader.head]).toEqual(['', 1, 0]);
    const next = reader.follow(1)[Symbol.asyncIterator]().next();
    const log = await plan.open();
    await log.append(bodiesAfter(0, 1), schemaOf('a'));
    expect((await next).value).toMatchObject({ offset: 1 });
    expect(reader.lineage).toBe(log.lineage);
    await log.close();
    await reader.close();
  });
});

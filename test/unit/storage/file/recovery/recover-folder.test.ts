import { describe, expect, it } from 'vitest';

import { openStore } from '../../../../../src/entries/index.js';
import { bodiesAfter, schemaOf } from '../../../../support/logs/byte-log-contract.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
import { fill, tables } from '../../../../support/stores/durable-items.js';

const SECOND_SEGMENT = 'log/log-0000000000000002.avro';

describe('the recovery of a folder', () => {
  it('refuses a valid segment that continues another history at the same offset', async () => {
    const host = new SimulatedHost();
    const diskWith = async (text: string) => {
      const disk = new SimulatedDisk();
      const log = await host.plan(disk, { segmentBytes: 1 }).open();
      while (log.head < 2) await log.append(bodiesAfter(log.head, 1, text), schemaOf('a'));
      host.kill();
      return disk;
    };
    const own = await diskWith('own');
    const other = await diskWith('other');
    own.replaceFile(SECOND_SEGMENT, other.bytesOf(SECOND_SEGMENT));
    await expect(host.plan(own).open()).rejects.toMatchObject({ code: 'Damaged', file: SECOND_SEGMENT });
  });

  it('keeps an acknowledged batch if a read of it is faulty, and the recovery then crashes', async () => {
    const host = new SimulatedHost();
    const written = new SimulatedDisk();
    const log = await host.plan(written, { segmentBytes: 9000 }).open();
    await log.append(bodiesAfter(0, 1, 'a'.repeat(6000)), schemaOf('a'));
    const recover = async (disk: SimulatedDisk) => {
      host.kill();
      return (await host.fireTimersUntil(host.plan(disk).open())).head;
    };
    const whole = written.copy();
    await recover(whole);
    const faulty = whole.calls.findLastIndex((call) => call.startsWith('read log-'));
    for (let later = 1; later < 10; later++) {
      const disk = written.copy();
      disk.faults = (call) => (call === faulty ? 'flip' : call === faulty + later ? 'crash' : undefined);
      await recover(disk).catch(() => undefined);
      expect(await recover(disk.afterCrash({ names: 0, bytes: 0 }))).toBe(1);
    }
  });

  it('continues from a snapshot that is one batch ahead of the log, and warns', async () => {
    const host = new SimulatedHost();
    const disk = new SimulatedDisk();
    const store = await openStore({ tables, log: host.plan(disk, { segmentBytes: 1 }) });
    await fill(store, 2);
    await store.saveSnapshot();
    const crashed = disk.copy();
    await store.close();
    host.kill();
    await crashed.remove(SECOND_SEGMENT);
    const errors: unknown[] = [];
    await using reopened = await openStore({ tables, log: host.plan(crashed), onError: (error) => errors.push(error) });
    expect(reopened.now().items.get('a')).toEqual({ id: 'a', n: 2 });
    expect(errors).toMatchObject([{ code: 'Damaged' }]);
  });
});

import { describe, expect, it } from 'vitest';

import { collect } from '../../../support/async/async-iterables.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

const text = (words: string): Uint8Array => new TextEncoder().encode(words);

/** A log of three entries, whose process was killed. */
async function written(): Promise<{ disk: SimulatedDisk; host: SimulatedHost }> {
  const disk = new SimulatedDisk();
  const host = new SimulatedHost();
  const log = await host.plan(disk).open();
  await log.append(bodiesAfter(0, 3), schemaOf('a'));
  host.kill();
  return { disk, host };
}

/** Names that are similar to those of a log. */
const FOREIGN = [
  'notes.txt',
  'backup.avro',
  'backup.avro.tmp',
  'a.tmp',
  '.tmp',
  'log-1.avro',
  'log-1.avro.tmp',
  'clean.bak',
  'log-0000000000000001.avro~',
  'snapshot-0000000000000002.avro.old',
  'lock',
  'lock-1.bak',
  'lock-x',
  'begin.avro',
  'begin-12.avro',
  'log-00000000000000001.avro',
  'aside-me',
  'CLEAN',
  'xlog-0000000000000001.avro',
];

describe('other files in the folder of a log', () => {
  it('are never changed', async () => {
    const { disk, host } = await written();
    for (const name of FOREIGN) disk.replaceFile(`log/${name}`, text(`content of ${name}`));
    const plan = host.plan(disk);
    expect(await plan.verify()).toMatchObject({ floor: 1, head: 3, isWhole: true });
    const log = await plan.open();
    expect(await collect(log.read(1))).toHaveLength(3);
    await log.append(bodiesAfter(3, 1), schemaOf('b'));
    await log.compact(4);
    await log.close();
    disk.replaceFile('log/clean', text('{}'));
    await plan.repair();
    await (await plan.open()).close();
    for (const name of FOREIGN) expect(disk.bytesOf(`log/${name}`), name).toEqual(text(`content of ${name}`));
  });
});

describe('temporary files of a log', () => {
  it('are removed when the log is opened', async () => {
    const { disk, host } = await written();
    const temporary = [
      'log-0000000000000009.avro.tmp',
      'snapshot-0000000000000009.avro.tmp',
      'clean.tmp',
      `begin-${'a'.repeat(32)}.avro.tmp`,
      `lock-${'b'.repeat(32)}.tmp`,
    ];
    for (const name of temporary) disk.replaceFile(`log/${name}`, text('incomplete'));
    await (await host.plan(disk).open()).close();
    const names = await disk.list('log');
    expect(temporary.filter((name) => names.includes(name))).toEqual([]);
  });
});

describe('the temporary file of a process that waits for the lock', () => {
  it('can disappear while the owner of the lock removes it', async () => {
    const { disk, host } = await written();
    disk.plant(`log/lock-${'c'.repeat(32)}.tmp`, text('half'));
    const remove = disk.remove.bind(disk);
    disk.remove = async (path) => {
      if (path.includes('ccc')) await remove(path);
      await remove(path);
    };
    const log = await host.plan(disk).open();
    expect(log.head).toBe(3);
    await log.close();
  });
});

describe('an unreadable lock file', () => {
  it.each(['', 'null', '5', '"x"', '[]', '{}', '{"pid":"1","host":"simulated"}', '{"pid":1}', 'not JSON', '\0\0\0'])(
    'does not lock a folder without a writer: %j',
    async (content) => {
      const { disk, host } = await written();
      disk.replaceFile('log/lock-7', text(content));
      expect((await host.plan(disk).follow()).head).toBe(3);
      const log = await host.fireTimersUntil(host.plan(disk).open());
      await log.close();
    },
  );
});

import * as t from 'io-ts';
import { createStore, openStore, readSnapshot, table } from 'memoir';
import { expect, it } from 'vitest';

import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };

it.each(['snapshot-', 'log-', 'clean'])('does not report a blocked file %s as damaged', async (name) => {
  const seed = createStore({ tables });
  seed.transact((tx) => tx.notes.insert({ id: 'only in the snapshot' }));
  const disk = new SimulatedDisk();
  const log = new SimulatedHost().plan(disk);
  const first = await openStore({ tables, log, snapshot: await readSnapshot(await seed.snapshot().toBytes()) });
  await first.transact((tx) => tx.notes.insert({ id: 'in the log' }));
  await first.close();

  disk.faults = (_, call, path) => (call === 'open' && path.startsWith(`log/${name}`) ? 'EBUSY' : undefined);
  const refusal = { code: 'LogRefused', message: expect.stringContaining('EBUSY') as string };
  for (const call of [
    () => openStore({ tables, log, onError() {} }),
    () => log.inspect(),
    () => log.verify(),
    () => log.repair(),
  ])
    await expect(call()).rejects.toMatchObject(refusal);

  disk.faults = () => undefined;
  await using store = await openStore({ tables, log });
  expect([store.lineage, store.now().notes.size]).toEqual([first.lineage, 2]);
});

it('does not verify a backup whose list of files is blocked', async () => {
  const disk = new SimulatedDisk();
  const host = new SimulatedHost();
  await (await openStore({ tables, log: host.plan(disk) })).close();
  await host.plan(disk).backup('backup');
  disk.faults = (_, call, path) => (call === 'open' && path === 'backup/backup-of' ? 'EBUSY' : undefined);
  await expect(host.plan(disk, { dir: 'backup' }).verify()).rejects.toMatchObject({ code: 'LogRefused' });
});

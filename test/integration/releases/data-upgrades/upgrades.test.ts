import { join } from 'node:path';

import * as t from 'io-ts';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { openStore, table, upgrade } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { TestProcesses } from '../../../support/processes/test-processes.js';

const oldCustomers = table(t.strict({ id: t.Int, street: t.string }), { primaryKey: 'id' });
const addresses = table(t.strict({ id: t.Int, customer: t.Int, street: t.string }), { primaryKey: 'id' });
const customers = table(t.strict({ id: t.Int }), { primaryKey: 'id' });

let processes: TestProcesses;
beforeAll(async () => void (processes = await TestProcesses.open('test/support/processes/upgrading-store.ts')), 60_000);
afterAll(() => processes.remove());

async function fill(log: string, rows: number): Promise<void> {
  const store = await openStore({
    tables: { customers: oldCustomers },
    log: fileLog({ dir: join(processes.dir, log) }),
  });
  await store.transact((tx) => {
    for (let id = 1; id <= rows; id++) tx.customers.insert({ id, street: `street ${id}` });
  });
  await store.close();
}

describe('an upgrade in portions', () => {
  it('moves each row once, however often the process is killed', async () => {
    await fill('killed', 1000);
    const begun: number[] = [];
    let kills = 0;
    for (let isOpen = false; !isOpen;) {
      // The first process begins with a rehearsal of all 100 portions.
      const rehearsed = kills === 0 ? 100 : 0;
      const enough = rehearsed + 8 + ((kills * 7) % 13);
      // The kill comes at any point of the next few portions, however busy the machine is.
      const process = processes.start('killed', enough + 4);
      await process.until(() => process.lines.length >= enough || process.lines.at(-1)?.startsWith('open') === true);
      await process.kill();
      isOpen = process.lines.at(-1)!.startsWith('open');
      begun.push(
        ...process.lines
          .slice(rehearsed)
          .map(Number)
          .filter((id) => id > 0),
      );
      if (!isOpen) kills++;
    }
    expect(kills).toBeGreaterThan(3);
    // Only the portion in progress is repeated.
    expect(begun.length).toBeLessThanOrEqual(100 + kills);
    expect(new Set(begun).size).toBe(100);
    const store = await openStore({
      tables: { customers, addresses },
      log: fileLog({ dir: join(processes.dir, 'killed') }),
    });
    expect(store.head).toBe(101);
    expect([...store.now().addresses.scan()]).toEqual(
      Array.from({ length: 1000 }, (_, i) => ({ id: i + 1, customer: i + 1, street: `STREET ${i + 1}` })),
    );
    await store.close();
  });
});

describe('a read-only store', () => {
  it('refuses a folder until its upgrades have run', async () => {
    await fill('read', 3);
    const log = fileLog({ dir: join(processes.dir, 'read') });
    const move = upgrade({
      name: 'move',
      from: { customers: oldCustomers },
      to: { addresses },
      run: (old, tx) => {
        for (const { id, street } of old.customers.scan()) tx.addresses.insert({ id, customer: id, street });
      },
    });
    const options = { tables: { customers, addresses }, upgrades: [move], log };
    await expect(openStore({ ...options, readOnly: true })).rejects.toMatchObject({
      code: 'SchemaIncompatible',
      message: 'the upgrade move has not run on this log: open it once without `readOnly`, which runs the upgrade',
    });
    const store = await openStore(options);
    const reader = await openStore({ ...options, readOnly: true });
    expect(reader.now().addresses.size).toBe(3);
    await reader.close();
    await store.close();
  });
});

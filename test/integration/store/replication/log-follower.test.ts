import { join } from 'node:path';

import { afterAll, beforeAll, expect, it } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { crashTables, ExpectedStates } from '../../../support/processes/crash-workload.js';
import { TestProcesses } from '../../../support/processes/test-processes.js';

let processes: TestProcesses;
let dir: string;
beforeAll(async () => {
  processes = await TestProcesses.open('test/support/processes/store-writer.ts');
  dir = join(processes.dir, 'log');
});
afterAll(() => processes.remove());

const errors: unknown[] = [];
const openReadOnly = () =>
  openStore({ tables: crashTables, log: fileLog({ dir }), readOnly: true, onError: (error) => errors.push(error) });

it('a read-only store has every batch of a writer that is killed and restarted', async () => {
  const expected = new ExpectedStates();
  const follower = await openReadOnly();
  const offsets: number[] = [];
  follower.changes({ from: 1 }).subscribe(({ offset, id }) => {
    expect(id).toBe(`n${offset}`);
    offsets.push(offset);
  });
  for (let seed = 1; seed <= 4; seed++) {
    const process = processes.start('log', seed);
    await follower.waitFor(follower.head + 100);
    const late = await openReadOnly();
    expect(late.read((db) => [...db.items.scan()])).toStrictEqual(expected.after(late.head).rows);
    await late.waitFor(late.head + 50);
    await process.kill();
    await late.close();
    const { offset, items } = follower.now();
    expect([...items.scan()]).toStrictEqual(expected.after(offset).rows);
  }
  const writer = await openStore({ tables: crashTables, log: fileLog({ dir }) });
  if (writer.head > 0) await follower.waitFor({ lineage: writer.lineage, offset: writer.head });
  expect(follower.head).toBe(writer.head);
  expect([...follower.now().items.scan()]).toEqual([...writer.now().items.scan()]);
  expect(offsets).toEqual(Array.from({ length: writer.head }, (_, i) => i + 1));
  expect(errors).toEqual([]);
  await writer.close();
  await follower.close();
});

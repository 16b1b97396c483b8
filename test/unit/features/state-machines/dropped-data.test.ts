import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { table, type MemoirError } from '../../../../src/entries/index.js';
import { buildFsm } from '../../../../src/fsm/create-fsm.js';
import type { AnyFsmOptions } from '../../../../src/fsm/fsm-options.js';
import type { Hosting } from '../../../../src/fsm/plan-machine.js';

const id = z.string();
const tableOf = (fields: object, options: object = {}) =>
  table(z.object({ id, ...fields }), { primaryKey: 'id', ...options });
const tokens = tableOf({});
const jobs = tableOf({ owner: z.object({ id, mail: id }) });
const stored = { jobs, tokens };
const commands = { add: commandOn(stored)(id, (tx, key) => void tx.tokens.put({ id: key })) };

/** The tables and fields that a machine warns of when it restores a snapshot of `stored`. */
async function warnings(options: object, hosting?: Hosting): Promise<readonly string[]> {
  const found: string[] = [];
  const onError = (error: MemoirError) => void found.push([error.reason, error.table, error.path].join(' ').trim());
  using writer = buildFsm({ tables: stored, commands } as unknown as AnyFsmOptions);
  writer.apply({ index: 1, term: 1, data: writer.encode('add', 'a') });
  using reader = buildFsm({ commands, onError, ...options } as unknown as AnyFsmOptions, hosting);
  await reader.restore(writer.snapshot().persist());
  return found;
}

it('a bare machine warns of each table and field that a restore drops', async () => {
  expect(await warnings({ tables: { jobs: tableOf({ owner: z.object({ id }) }) } })).toEqual([
    'SnapshotPartDropped jobs owner.mail',
    'SnapshotPartDropped tokens',
  ]);
});

it.each([
  ['the same tables', { tables: stored }],
  ['a new table', { tables: { ...stored, more: tableOf({}) } }],
  ['a renamed table', { tables: { jobs, keys: tableOf({}, { aliases: ['tokens'] }) } }],
  ['a migration', { tables: { jobs: tableOf({}), tokens }, migrate: { jobs: { 2: () => ({ id: 'j' }) } } }],
  ['a stated drop', { tables: { jobs }, drop: ['tokens'] }],
])('there is no warning for %s', async (_, options) => {
  expect(await warnings(options)).toEqual([]);
});

it('the machine of a node does not warn', async () => {
  const hosting = { isActive: false, propose: () => Promise.resolve(), wait: () => Promise.resolve() };
  expect(await warnings({ tables: { jobs } }, hosting)).toEqual([]);
});

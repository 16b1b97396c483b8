import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { table, type MemoirError } from '../../../../src/entries/index.js';
import { decodeCommand, encodeCommand } from '../../../../src/fsm/command-encoding.js';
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
async function warnings(options: object, hosting?: Hosting, hasOldRules = false): Promise<readonly string[]> {
  const found: string[] = [];
  const onError = (error: MemoirError) => void found.push([error.reason, error.table, error.path].join(' ').trim());
  using writer = buildFsm({ tables: stored, commands } as unknown as AnyFsmOptions);
  const data = writer.encode('add', 'a');
  writer.apply({ index: 1, term: 1, data: hasOldRules ? encodeCommand(decodeCommand(data)!) : data });
  using reader = buildFsm({ commands, onError, ...options } as unknown as AnyFsmOptions, hosting);
  await reader.restore(writer.snapshot().persist());
  return found;
}

const smallerJobs = tableOf({ owner: z.object({ id }) });

it.each([
  [{}, 'drop: ["tokens"]'],
  [{ drop: ['notes'] }, 'drop: ["notes","tokens"]'],
])('a bare machine with %o refuses rows in a table that it lacks', async (options, advice) => {
  const error = { code: 'SchemaIncompatible', table: 'tokens', message: expect.stringContaining(advice) as string };
  await expect(warnings({ tables: { jobs }, ...options })).rejects.toMatchObject(error);
});

it('a bare machine warns of each field that a restore drops', async () => {
  expect(await warnings({ tables: { jobs: smallerJobs, tokens } })).toEqual(['SnapshotPartDropped jobs owner.mail']);
});

it('before the switch, it also drops tables with a warning', async () => {
  expect(await warnings({ tables: { jobs: smallerJobs } }, undefined, true)).toEqual([
    'SnapshotPartDropped jobs owner.mail',
    'SnapshotPartDropped tokens',
  ]);
});

it.each([
  ['the same tables', { tables: stored }],
  ['a new table', { tables: { ...stored, more: tableOf({}) } }],
  ['a renamed table', { tables: { jobs, keys: tableOf({}, { aliases: ['tokens'] }) } }],
  ['a migration', { tables: { jobs: tableOf({}), tokens }, migrate: { jobs: { 2: () => ({ id: 'j' }) } } }],
  ['an unknown table without rows', { tables: { tokens } }],
  ['a stated drop', { tables: { jobs }, drop: ['tokens'] }],
])('there is no warning for %s', async (_, options) => {
  expect(await warnings(options)).toEqual([]);
});

it('the machine of a node does not warn', async () => {
  const hosting = { isActive: false, propose: () => Promise.resolve(), wait: () => Promise.resolve() };
  expect(await warnings({ tables: { jobs } }, hosting)).toEqual([]);
});

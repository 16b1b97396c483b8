import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { table, type MemoirError } from '../../../../src/entries/index.js';
import { decodeCommand, encodeCommand } from '../../../../src/fsm/command-encoding.js';
import type { AnyFsmOptions } from '../../../../src/fsm/fsm-options.js';
import type { Hosting } from '../../../../src/fsm/plan-machine.js';
import { buildFsm } from '../../../support/state-machines/planned-machine.js';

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

it('a bare machine has no effects', () => {
  expect(() => buildFsm({ tables: stored, commands, effects: [] } as unknown as AnyFsmOptions)).toThrow('use openNode');
});

describe('a field that a bare machine does not define', () => {
  const note = id.optional();
  const full = { note, owner: z.object({ id, mail: note }) };
  const put = commandOn({ jobs: tableOf(full) })(z.object({ id, ...full }), (tx, row) => void tx.jobs.put(row));
  const machine = (fields: object, options: object = {}, tableOptions: object = {}) =>
    buildFsm({ tables: { jobs: tableOf(fields, tableOptions) }, commands: { put }, ...options } as never);
  const row = { id: 'a', note: 'keep', owner: { id: 'ada', mail: 'a@b' } };
  const { owner } = full;

  async function restored(reader: ReturnType<typeof machine>, written: object = row, hasOldRules = false) {
    using writer = machine(full);
    const data = writer.encode('put', written);
    writer.apply({ index: 1, term: 1, data: hasOldRules ? encodeCommand(decodeCommand(data)!) : data });
    await reader.restore(writer.snapshot().persist());
    return reader.store.now()['jobs']!.get('a');
  }

  it.each([
    ['removed', { owner }, {}, 'drop: ["jobs.note"]'],
    ['renamed', { owner, text: note }, { drop: ['notes'] }, 'drop: ["notes","jobs.note"]'],
    ['nested', { note, owner: z.object({ id }) }, {}, 'drop: ["jobs.owner.mail"]'],
    [
      'ignored by a step',
      { owner },
      { migrate: { jobs: { 2: (old: typeof row) => ({ id: old.id, owner: old.owner }) } } },
      'does not convert',
    ],
  ])('is refused if it is %s', async (_, fields, options, advice) => {
    const reader = machine(fields, options);
    const result = restored(reader);
    await expect(result).rejects.toMatchObject({
      code: 'SchemaIncompatible',
      reason: 'NameUnaccounted',
      table: 'jobs',
    });
    await expect(result).rejects.toThrow(advice);
    await expect(result).rejects.not.toThrow('retired');
    expect(reader.appliedIndex).toBe(0);
  });

  it('is accepted if it has an alias, a step, a drop, or no values', async () => {
    const { note: text, ...rest } = row;
    const migrate = { jobs: { 2: ({ note: old, ...others }: typeof row) => ({ ...others, text: old }) } };
    const renamed = { owner, text: note };
    expect(await restored(machine(renamed, {}, { fields: { text: { aliases: ['note'] } } }))).toEqual({
      ...rest,
      text,
    });
    expect(await restored(machine(renamed, { migrate }))).toEqual({ ...rest, text });
    expect(await restored(machine({ owner }, { drop: ['jobs.note'] }))).toEqual(rest);
    expect(await restored(machine({ owner }), rest)).toEqual(rest);
  });

  it('does not block a restart of a machine that has kept it since before the switch', async () => {
    const old = machine({ owner }, { drop: [] });
    await restored(old, row, true);
    for (const data of old.setupEntries({ upgrade: true })) old.apply({ index: old.appliedIndex + 1, term: 1, data });
    const restarted = machine({ owner }, { drop: [] });
    await restarted.restore(old.snapshot().persist());
    const wider = machine(full);
    await wider.restore(restarted.snapshot().persist());
    expect(wider.store.now()['jobs']!.get('a')).toEqual(row);
  });

  it('cannot be retired', () => {
    expect(() => machine({ owner }, { retired: ['jobs.note'] })).toThrow('has no option retired');
  });
});

it('before the switch, it drops tables and fields with a warning', async () => {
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
  expect(await warnings({ tables: { jobs } }, { release: undefined })).toEqual([]);
});

it('refuses the stored events of a type that is neither defined nor dropped', async () => {
  const Paid = z.object({ n: z.int() });
  const refund = commandOn({}, { Refunded: Paid })(Paid, (tx, data) => void tx.emit('Refunded', data, { stream: 's' }));
  const machine = (events: object, options = {}) =>
    buildFsm({ tables: {}, events, commands: { refund }, streamsAsState: true, ...options } as never);
  const writer = machine({ Paid, Refunded: Paid });
  for (const data of [...writer.setupEntries(), writer.encode('refund', { n: 1 })])
    writer.apply({ index: writer.appliedIndex + 1, term: 1, data });
  await expect(machine({ Paid }).restore(writer.snapshot().persist())).rejects.toThrow('drop: ["Refunded"]');
  for (const reader of [machine({ Paid }, { drop: ['Refunded'] }), machine({ Refunded: Paid })]) {
    await reader.restore(writer.snapshot().persist());
    expect(reader.appliedIndex).toBe(writer.appliedIndex);
  }
});

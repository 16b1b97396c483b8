import * as t from 'io-ts';
import { optionFromNullable } from 'io-ts-types';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, planRelease, readSnapshot, table, upgrade, type Tables } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { Row, Store } from '../../../random/model/harness/store-types.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { deployingCluster } from '../../../support/state-machines/deploys.js';
import { testCluster } from '../../../support/state-machines/nodes.js';
import { openRelease, put, releaseFolder, rowsOf, rowsWith } from '../../../support/stores/releases.js';

const withCodec = (v: t.Mixed) => ({ tables: { users: table(t.strict({ id: t.string, v }), { primaryKey: 'id' }) } });
const withSchema = (v: z.ZodType) => ({ tables: { users: rowsWith({ v }) } });
const stepTo = (v: unknown) => ({ migrate: { users: { 2: (row: Row) => ({ ...row, v }) } } });
const ADA = { id: 'ada', v: 'Ada' };
const Nick = optionFromNullable(t.string);

describe.each([
  { reason: 'CodecChanged', first: withCodec(t.string), wrong: withCodec(Nick), v: { _tag: 'Some', value: 'Ada' } },
  {
    reason: 'MigratedRowInvalid',
    first: withSchema(z.string()),
    wrong: { ...withSchema(z.email()), ...stepTo('Ada') },
    v: 'ada@example.org',
  },
])('$reason', ({ reason, first, wrong, v }) => {
  const refusal = { code: 'SchemaIncompatible', reason, table: 'users', key: ['ada'], path: 'v' };
  const untyped: { readonly tables: Tables } = wrong;
  const right = { ...wrong, ...stepTo(v) };
  const snapshotBytes = () =>
    releaseFolder().run<Uint8Array>(first, put('users', ADA), (store) => store.snapshot().toBytes());

  it.each([false, true])('refuses a folder, and writes nothing (snapshots: %s)', async (snapshots) => {
    const { run, log, bytes } = releaseFolder(snapshots);
    await run(first, put('users', ADA));
    const stored = bytes();
    const upgrades = [upgrade({ name: 'u', from: first.tables, to: wrong.tables, run() {} })];
    for (const more of [{}, { readOnly: true }, { upgrades }])
      await expect(run({ ...wrong, ...more })).rejects.toMatchObject(refusal);
    expect((await planRelease({ ...untyped, log })).problems[0]).toContain('the row "ada" of users');
    expect(bytes()).toBe(stored);
    expect(await run(right, rowsOf('users'))).toEqual([{ id: 'ada', v }]);
  });

  it.each(['one', 'many'] as const)('refuses a shared log, whose writer goes on (writers: %s)', async (writers) => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'n', writers });
    await using running = await openRelease(first, log);
    await put('users', ADA)(running);
    await expect(openRelease(wrong, log)).rejects.toMatchObject(refusal);
    await put('users', { id: 'bob', v: 'Bob' })(running);
    expect(running.head).toBe(2);
  });

  it('refuses a standby while the writer serves', async () => {
    const { log } = releaseFolder();
    await using running = await openRelease(first, log);
    await put('users', ADA)(running);
    await expect(openRelease({ ...wrong, standby: true }, log)).rejects.toMatchObject(refusal);
  });

  it('refuses a snapshot for a new store, for a new log, and for a restore', async () => {
    const bytes = await snapshotBytes();
    const snapshot = await readSnapshot(bytes, { codec: avro });
    expect(() => createStore({ ...untyped, snapshot })).toThrow(expect.objectContaining(refusal));
    const { run } = releaseFolder();
    await expect(run({ ...wrong, snapshot })).rejects.toMatchObject(refusal);
    const restore = (store: Store) => store.restore(bytes);
    await expect(run(wrong, put('users', { id: 'bob', v }), restore)).rejects.toMatchObject(refusal);
    expect(await run(wrong, rowsOf('users'))).toEqual([{ id: 'bob', v }]);
    expect(await releaseFolder().run(right, restore, rowsOf('users'))).toEqual([{ id: 'ada', v }]);
  });

  it('keeps a release from leading a cluster, until it is corrected', async () => {
    const add = commandOn(first.tables)(z.object({}), (tx) => void tx.users.put(ADA as never));
    const { deploy } = deployingCluster();
    await (await deploy({ ...first, commands: { add } })).run('add', {});
    await expect(deploy({ ...wrong, commands: {} })).rejects.toThrow('the row "ada" of users');
    const corrected = await deploy({ ...right, commands: {} });
    expect(rowsOf('users')(corrected.store as never)).toEqual([{ id: 'ada', v }]);
  });
});

it('accepts a placeholder of a step that an upgrade fills', async () => {
  const { run } = releaseFolder();
  const [from, to] = [withSchema(z.string()).tables, withSchema(z.email()).tables];
  await run({ tables: from }, put('users', ADA));
  const row = { id: 'ada', v: 'ada@example.org' };
  const upgrades = [upgrade({ name: 'fill', from, to, run: (_, tx) => void tx.users.put(row) })];
  expect(await run({ tables: to, ...stepTo(''), upgrades }, rowsOf('users'))).toEqual([row]);
});

it('accepts a schema that becomes stricter after the release of a step', async () => {
  const { run } = releaseFolder();
  await run(withSchema(z.string()), put('users', ADA));
  await run({ ...withSchema(z.string()), ...stepTo('Ada') });
  const { tables } = withSchema(z.email());
  expect(await run({ tables: { ...tables, notes: rowsWith() }, ...stepTo('Ada') }, rowsOf('users'))).toEqual([ADA]);
});

it('keeps a node from leading with a value in its past that a codec refuses', async () => {
  const release = (v: t.Mixed) => {
    const { tables } = withCodec(v);
    return {
      tables,
      commands: { set: commandOn(tables)(z.unknown(), (tx, given) => void tx.users.put({ id: 'ada', v: given })) },
    };
  };
  const { open } = testCluster({ hasFolders: true });
  const node = await open('n1', release(new t.Type(Nick.name, t.unknown.is, t.success, t.identity)));
  for (const v of ['Ada', { _tag: 'None' }]) await node.run('set', v);
  await node.close();
  const restarted = await open('n1', release(Nick));
  await expect(restarted.waitForRelease()).rejects.toMatchObject({ cause: { reason: 'CodecChanged' } });
});

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { openReplica, openStore, readSnapshot, recordedCommand, table } from '../../../../../src/entries/index.js';
import { sharedLog } from '../../../../../src/entries/log-shared.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { poster, queue } from '../../../../support/servers/served-bank.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

const PHONE = '+4915512345';
const ADA = { table: 'people', key: 'ada' } as const;
const people = table(t.strict({ id: t.string, phone: t.string, age: t.number }), { primaryKey: 'id' });
const tables = { people, ...sessionTables() };
const command = commandOn(tables).forUser<{ id: number; person: string }>();
const Call = t.strict({ person: t.string, phone: t.string });
const personal = { table: 'people', key: 'person', fields: { phone: '' } } as const;
const echo = (_tx: unknown, { phone }: { phone: string }) => phone;
const refuse = (_tx: unknown, { phone }: { phone: string }): never => {
  throw Object.assign(new Rejection('Abroad', 'too far', { phone }), { userMessage: `${phone} is abroad` });
};
const commands = {
  echo: command(Call, echo, { allow: true, personal }),
  refuse: command(Call, refuse, { allow: true, personal }),
  omitted: command(Call, echo, { allow: true, personal, omit: ['phone'] }),
  own: command(Call, echo, { allow: true, personal: { ...personal, key: (_input, user) => user.person } }),
  numeric: command(t.strict({ person: t.string, phone: t.number }), () => 0, {
    allow: true,
    personal: { ...personal, fields: { phone: 0 } },
  }),
};
const input = { person: 'ada', phone: PHONE };
const other = { name: 'echo', input: { person: 'bob', phone: '110' } };
const authenticate = () => ({ user: { id: 7, person: 'ada' } });

async function served() {
  const medium = new BlockMedium();
  const time = { now: 0 };
  const log = () => sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });
  const open = () => openStore({ tables, log: log(), retain: 'all', stateHash: true, clock: () => time.now });
  const store = await open();
  await store.transact((tx) => tx.people.insert({ id: 'ada', phone: 'unknown', age: 36 }));
  const post = poster(serve(store, { commands, record: true, authenticate }));
  const isStored = () =>
    [...medium.blocks.values(), ...medium.values.values()].some((bytes) =>
      new TextDecoder().decode(bytes).includes(PHONE),
    );
  return { store, post, time, open, isStored, [Symbol.asyncDispose]: () => store.close() };
}

describe('the outcome of a command with erased fields', () => {
  describe.each([{}, { fields: { phone: '' } }])('after an erasure with %j', (options) => {
    it.each(['echo', 'refuse', 'omitted', 'own'])('has no details in batches and snapshots: %s', async (name) => {
      await using scene = await served();
      const { store, post, isStored } = scene;
      await post({ id: 'i1', name, input });
      await post(queue(1, [{ name, input }]));
      await store.saveSnapshot();
      await post(queue(2, [other], 1));
      expect(isStored()).toBe(true);

      expect((await eraseAsAdvised(store, ADA, options)).batches).toEqual([1, 2, 3, 4]);
      expect(isStored()).toBe(false);
      const outcome =
        name === 'refuse' ? { status: 'rejected', code: 'Abroad' } : { status: 'accepted', value: 'erased' };
      expect(recordedCommand(await store.batch(2))?.outcome).toEqual(outcome);
      expect(recordedCommand(await store.batch(4))).toMatchObject({ outcome: { value: '110' }, incomplete: undefined });
      await using reopened = await scene.open();
      expect(reopened.stateHash()).toEqual(store.stateHash());
    });
  });

  it('answers a repetition, without a digest of the input', async () => {
    await using scene = await served();
    const request = { commands: [{ id: 'i1', name: 'echo', input }] };
    await scene.post(request);
    await eraseAsAdvised(scene.store, ADA);
    expect(scene.store.now()['memoir.commandIds'].get(['7', 'i1'])?.digest).toBe(-1);
    expect((await scene.post(request)).body.outcomes).toMatchObject([{ value: 'erased', repeated: true }]);
  });

  it('counts once if it is kept, in a dry run as in the erasure', async () => {
    await using scene = await served();
    const { store, post } = scene;
    await store.transact((tx) => tx.people.update('ada', { phone: PHONE }));
    await post({ id: 'i1', name: 'echo', input: { person: 'bob', phone: PHONE } });
    const keep = ['all:results', 'command:echo'];
    for (const dryRun of [true, false])
      expect((await store.erase(ADA, { keep, dryRun })).kept).toContainEqual({
        place: 'all:results',
        count: 1,
        offsets: [3],
        options: ['keep'],
      });
  });

  it('stays if another field is erased', async () => {
    await using scene = await served();
    await scene.post({ id: 'i1', name: 'echo', input });
    expect((await eraseAsAdvised(scene.store, ADA, { fields: { age: 0 } })).batches).toEqual([1]);
  });

  it('is erased without affecting the outcome of a later command with the same id', async () => {
    await using scene = await served();
    await scene.post({ id: 'i1', name: 'echo', input });
    scene.time.now += 2 * 86_400_000;
    await scene.post({ id: 'i1', ...other });
    await eraseAsAdvised(scene.store, ADA);
    expect(scene.isStored()).toBe(false);
    expect(scene.store.now()['memoir.commandIds'].get(['7', 'i1'])?.value).toBe('110');
  });

  it('is erased in a replica that lacks the record', async () => {
    await using scene = await served();
    const { store, post } = scene;
    await post(queue(1, [{ name: 'echo', input }]));
    const replica = openReplica({ tables, snapshot: await readSnapshot(await store.snapshot().toBytes()) });
    void replica.follow(store);
    await post(queue(2, [other], 1));
    const { offset } = await eraseAsAdvised(store, ADA);
    await replica.store.waitFor({ lineage: store.lineage, offset });
    expect(JSON.stringify([replica.store.batch(3), replica.store.batch(4)])).not.toContain(PHONE);
  });

  it('does not quote an invalid input', async () => {
    await using scene = await served();
    const { body } = await scene.post({ commands: [{ id: 'i1', name: 'numeric', input }] });
    expect(body.outcomes).toMatchObject([{ message: 'input.phone is invalid' }]);
    expect(scene.isStored()).toBe(false);
  });
});

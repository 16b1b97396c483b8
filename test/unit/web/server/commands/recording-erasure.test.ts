import * as t from 'io-ts';
import { firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { openStore, recordedCommand, table } from '../../../../../src/entries/index.js';
import { sharedLog } from '../../../../../src/entries/log-shared.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import { poster } from '../../../../support/servers/served-bank.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

const people = table(t.strict({ no: t.number, name: t.string, weight: t.number }), { primaryKey: 'no' });
const tables = { people, ...sessionTables() };
const command = commandOn(tables);
const Weighing = t.strict({ no: t.number, kg: t.number, age: t.number });
const personal = { table: 'people', key: 'no', fields: { kg: 0, age: 0 }, from: { kg: 'weight' } } as const;
const refuse = (): never => {
  throw new Rejection('Closed', 'come back tomorrow');
};
const commands = {
  declared: command(Weighing, refuse, { allow: true, personal }),
  computed: command(Weighing, refuse, { allow: true, personal: { ...personal, key: ({ no }) => no } }),
  undeclared: command(t.unknown, refuse, { allow: true }),
  feed: command(t.null, (tx) => void tx.people.update(1, { weight: 72 }), { allow: true }),
};
const input = { no: 1, kg: 71, age: 36 };

interface Scene {
  readonly wire: object;
  readonly user?: object;
  readonly record?: object;
  /** The options of the store that erases. */
  readonly later?: object;
  readonly erased?: string;
  readonly fields?: object;
}

/** Records a command, and erases person 1 in a store that knows no commands. Returns the record from the log. */
async function afterErasure({ wire, user = { id: 'clerk' }, record = {}, later, erased = 'people', fields }: Scene) {
  const medium = new BlockMedium();
  const open = (options?: object) =>
    openStore({
      tables,
      log: sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' }),
      retain: 'all',
      ...options,
    });
  await using first = await open();
  await first.transact((tx) => tx.people.insert({ no: 1, name: 'Lovelace', weight: 70 }));
  await poster(serve(first, { commands, record, authenticate: () => ({ user }) } as never))({ id: 'i1', ...wire });
  await first.close();

  await using eraser = await open(later);
  await eraseAsAdvised(
    eraser,
    { table: erased as 'people', key: 1 },
    { ...(fields === undefined && { texts: ['Lovelace', 'Ada Lovelace'] }), ...(fields && { fields }) },
  );
  await using reader = await open(later);
  const stored = [...medium.blocks.values(), ...medium.values.values()].map((bytes) => new TextDecoder().decode(bytes));
  expect(stored.join().includes('Lovelace')).toBe(fields !== undefined);
  return recordedCommand(await firstValueFrom(reader.changes({ from: 2, erasures: 'handled' })))!;
}

describe('an erasure', () => {
  it.each(['declared', 'computed'])('replaces the fields of a refused command with a %s key', async (name) => {
    const wire = { name, input };
    expect(await afterErasure({ wire })).toMatchObject({ input: { kg: 0, age: 0 }, incomplete: 'erased' });
    expect(await afterErasure({ wire, fields: { weight: 0 } })).toMatchObject({ input: { kg: 0, age: 36 } });
  });

  it('leaves the record of another person complete', async () => {
    const wire = { name: 'declared', input: { ...input, no: 2 } };
    expect(await afterErasure({ wire })).toMatchObject({ ...wire, incomplete: undefined });
  });

  it('follows a table and a field that were renamed', async () => {
    const patients = table(t.strict({ no: t.number, name: t.string, mass: t.number }), {
      primaryKey: 'no',
      aliases: ['people'],
      fields: { mass: { aliases: ['weight'] } },
    });
    const later = { tables: { patients, ...sessionTables() } };
    const record = await afterErasure({
      wire: { name: 'declared', input },
      later,
      erased: 'patients',
      fields: { mass: 0 },
    });
    expect(record.input).toEqual({ ...input, kg: 0 });
  });

  it('erases the id, the user and an input that declares nothing, if `eraseIn` names them', async () => {
    const wire = { id: 'for-Lovelace', name: 'undeclared', input: ['Ada Lovelace'] };
    const record = await afterErasure({
      wire,
      user: { id: 'clerk', boss: 'Ada Lovelace' },
      record: { user: ['boss'] },
    });
    expect(record).toMatchObject({
      id: expect.stringMatching(/^erased:/),
      incomplete: 'erased',
    });
    expect([record.input, record.user]).toEqual([undefined, { id: 'clerk' }]);
  });

  it.each([
    ['Lovelace', undefined, { id: 'erased' }],
    [1, { table: 'people', key: 'id', fields: { age: 0 } }, { id: 1, age: 0 }],
  ])('reaches the fields of the user %s', async (id, declaration, expected) => {
    const record = { user: ['age'], personal: declaration };
    const { user } = await afterErasure({ wire: { name: 'undeclared' }, user: { id, age: 36 }, record });
    expect(user).toEqual(expected);
  });

  it('treats the user of a refused command as personalMeta treats the actor', async () => {
    const key = ({ actor }: { actor?: string }) => actor && Number(actor);
    const later = { personalMeta: { table: 'people', key, fields: { actor: 'nobody' } } };
    const { user } = await afterErasure({ wire: { name: 'undeclared' }, user: { id: 1 }, later });
    expect(user).toEqual({ id: 'nobody' });
  });

  it('marks a command record as incomplete if replaying it would write the erased value again', async () => {
    expect((await afterErasure({ wire: { name: 'feed' }, fields: { weight: 0 } })).incomplete).toBe('erased');
  });
});

describe('a stored record', () => {
  const stored = '{"checksum":23384,"id":"i1","input":"Dear Ada","name":"greet","user":{"id":"u1"},"version":1}';
  const read = (json: string) =>
    recordedCommand({ offset: 1, at: 0, changes: [], meta: { memoirRecord: JSON.parse(json) } });

  it('is incomplete after memoir 0.3 has replaced a text in it', () => {
    expect(read(stored)).toMatchObject({ input: 'Dear Ada', incomplete: undefined });
    expect(read(stored.replace('Ada', 'erased'))?.incomplete).toBe('erased');
  });
});

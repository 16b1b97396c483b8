import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { createStore, openStore, recordedCommand, valueProjection } from '../../../../../src/entries/index.js';
import { sharedLog } from '../../../../../src/entries/log-shared.js';
import { serve } from '../../../../../src/entries/server.js';
import { seededRandom } from '../../../../../src/txn/seeded-random.js';
import { events, gate, mailsTo } from '../../../../support/effects/mail-effects.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import {
  add,
  authenticate,
  bankCommands,
  command,
  open,
  poster,
  postRequest,
  queue,
  results,
  servedBank,
  servedTables,
} from '../../../../support/servers/served-bank.js';

/** Runs one command on a new server. */
async function run(definition: object, wire: object, options: object = {}) {
  const { store, post, errors } = servedBank({ record: true, commands: { one: definition }, ...options });
  await post({ id: 'i1', name: 'one', ...wire });
  return { batch: store.batch(1), record: recordedCommand(store.batch(1))!, errors };
}

describe('the option record', () => {
  it('records each command once, with its outcome and the chosen fields of the user', async () => {
    const user = { id: 7, role: 'clerk', token: 'secret' };
    const options = { record: { user: ['role', 'team'] }, authenticate: () => ({ user }) };
    const { store, post } = servedBank(options, { clock: () => 5 });
    store.transact((tx) => tx.accounts.insert({ id: 'a', owner: 'ada', balance: 0 }));
    const request = queue(1, [add(3), add(-4), { name: 'add', input: 1 }, { name: 'memoir.undo' }]);
    await post(request);
    await post(request);
    expect(store.head).toBe(5);
    const [plain, accepted, ...refused] = [1, 2, 3, 4, 5].map((offset) => recordedCommand(store.batch(offset)));
    expect(plain).toBeUndefined();
    expect(accepted).toStrictEqual({
      name: 'add',
      version: 1,
      input: { id: 'a', amount: 3 },
      id: 'c:1',
      user: { id: 7, role: 'clerk', team: undefined },
      run: { offset: 2, at: 5, id: undefined },
      outcome: { status: 'accepted', value: 3 },
      incomplete: undefined,
    });
    expect(refused).toMatchObject([
      { input: { amount: -4 }, outcome: { code: 'Overdrawn', data: { missing: 1 } }, incomplete: undefined },
      { input: undefined, outcome: { status: 'rejected', code: 'RowInvalid' }, incomplete: 'unread' },
      { name: 'memoir.undo', incomplete: 'builtIn' },
    ]);
  });

  it('records nothing if it is off, or for a state machine', async () => {
    expect((await run(bankCommands.echo, { input: 1 }, { record: false })).record).toBeUndefined();
    const fsm = createFsm({ tables: servedTables, commands: bankCommands });
    const propose = (data: Uint8Array) => fsm.apply({ index: 1, term: 1, data });
    await poster(serve(fsm, { commands: bankCommands, authenticate, propose, record: true }))(queue(1, [open('a')]));
    expect(recordedCommand(fsm.store.batch(1))).toBeUndefined();
  });

  it('has the time and the seed with which a rejected handler ran', async () => {
    const draw = command(
      t.null,
      (tx) => {
        throw new Rejection('Lost', 'no luck', [tx.at, tx.random()]);
      },
      { allow: true },
    );
    let time = 0;
    const { store, post } = servedBank({ record: true, commands: { draw } }, { clock: () => ++time });
    await post({ id: '1', name: 'draw' });
    const { run: failed, outcome } = recordedCommand(store.batch(1))!;
    expect(failed.at).toBeLessThan(store.batch(1).at);
    expect(outcome).toMatchObject({ data: [failed.at, seededRandom(`${failed.offset}:${failed.at}:`)()] });
  });

  it('gives back any data from a log, with the entries of maps in their order', async () => {
    const medium = new BlockMedium();
    const openOne = () =>
      openStore({
        tables: servedTables,
        log: sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' }),
        retain: 'all',
      });
    await using store = await openOne();
    await using other = await openOne();
    const input = '{"z":[{"y":{"$date":1},"x":{"$bigint":"2"}}],"__proto__":{"$bytes":"AQ"},"a":null}';
    const post = poster(serve(store, { commands: bankCommands, authenticate, record: true }));
    await post(`{"id":"1","name":"echo","input":${input}}`);
    await other.sync();
    const record = recordedCommand(await other.batch(1))!;
    expect(record.incomplete).toBeUndefined();
    expect(Object.entries(record.input as object)).toEqual([
      ['z', [{ y: new Date(1), x: 2n }]],
      ['__proto__', Uint8Array.of(1)],
      ['a', null],
    ]);
  });

  it.each([
    [{ record: 'all' }, {}, 'record: must be true'],
    [{ record: { user: 'role' } }, {}, 'record.user'],
    [{ record: { bytesMax: 0 } }, {}, 'record.bytesMax'],
    [{}, { omit: ['card.pni'] }, 'no field "card.pni"'],
    [{}, { omit: 'card' }, 'commands.one.omit'],
    [{}, { personal: { table: 'people', key: 'id', fields: {} } }, 'no table "people"'],
    [{}, { personal: { table: 'accounts', key: 'id', fields: { crad: 0 } } }, 'no field "crad"'],
    [{}, { omit: ['id'], personal: { table: 'accounts', key: 'id', fields: {} } }, 'erasure needs the key'],
  ])('refuses %j with %j', (options, ofCommand, message) => {
    const one = command(t.strict({ id: t.string, card: t.strict({ pin: t.number }) }), () => 0, {
      allow: true,
      ...ofCommand,
    } as never);
    expect(() => servedBank({ record: true, commands: { one }, ...options })).toThrow(message);
  });

  it('refuses to omit a field of an input whose type is unknown', () => {
    const one = command(t.unknown, () => 0, { allow: true, omit: ['pin'] });
    expect(() => servedBank({ record: true, commands: { one } })).toThrow('Its type must name it');
  });
});

describe('the option omit', () => {
  const Card = t.strict({ label: t.string, pin: t.number });
  const save = command(
    t.strict({ cards: t.array(Card) }),
    (_tx, { cards }) => {
      for (const card of cards) card.label = String(card.pin);
    },
    {
      allow: true,
      omit: ['cards.pin'],
      version: 2,
      upcasts: { 1: { codec: t.number, to: (pin: number) => ({ cards: [{ label: 'old', pin }] }) } },
    },
  );

  it.each([
    ['a valid input', 2, (pin: number) => ({ cards: [{ label: 'a', pin }] }), { cards: [{ label: 'a' }] }, 'omitted'],
    ['an older version', 1, (pin: number) => pin, { cards: [{ label: 'old' }] }, 'omitted'],
    ['an invalid input', 2, (pin: number) => ({ cards: [{ label: 'a', pin: String(pin) }] }), undefined, 'unread'],
    ['an input without the field', 2, () => ({ cards: [] }), { cards: [] }, undefined],
  ])('gives the same batch for any secret in %s', async (_, version, inputWith, input, incomplete) => {
    async function batchFor(pin: number) {
      const { store, post } = servedBank({ record: true, commands: { save } }, { clock: () => 1 });
      await post({ id: '1', name: 'save', version, input: inputWith(pin) });
      return store.batch(1);
    }
    const batch = await batchFor(1234);
    expect(await batchFor(5678)).toEqual(batch);
    expect(recordedCommand(batch)).toMatchObject({ version: 2, input, incomplete });
  });

  it.each([
    [true, undefined],
    [['*.pin'], { a: { label: 'a' } }],
  ] as const)('accepts the paths %j', async (omit, input) => {
    const { record } = await run(
      command(t.record(t.string, Card), () => 0, { allow: true, omit }),
      { input: { a: { label: 'a', pin: 1 } } },
    );
    expect([record.input, record.incomplete]).toEqual([input, 'omitted']);
  });
});

describe('a record that cannot be stored', () => {
  const unstorable = { input: undefined, incomplete: 'unstorable', outcome: { status: 'accepted' } };
  const ignore = command(t.unknown, () => 0, { allow: true });

  it('loses an input that is too large or too deep', async () => {
    expect((await run(ignore, { input: 'x'.repeat(2 ** 18) })).record).toMatchObject(unstorable);
    const to = (): unknown => JSON.parse('['.repeat(255) + ']'.repeat(255));
    const deep = command(t.unknown, () => 0, { allow: true, version: 2, upcasts: { 1: { codec: t.null, to } } });
    expect((await run(deep, {})).record).toMatchObject(unstorable);
  });

  it('is reported if the function of a key throws', async () => {
    const personal = { table: 'accounts', key: (): unknown => JSON.parse(''), fields: {} };
    const { record, errors } = await run(
      command(t.strict({}), () => 0, { allow: true, personal }),
      { input: {} },
    );
    expect(record).toMatchObject(unstorable);
    expect(errors).toMatchObject([{ message: 'the command one is recorded without its input' }]);
  });

  it('loses its input if the log has no room for it', async () => {
    await using store = await openStore({
      tables: servedTables,
      log: sharedLog(() => Promise.resolve(new BlockMedium().open(undefined, 2 ** 15)), {
        name: 'test',
        writers: 'many',
      }),
      retain: 'all',
    });
    const pop = command(t.array(t.string), (_tx, texts) => texts.pop()!.length, { allow: true });
    const post = poster(serve(store, { commands: { pop }, authenticate, record: true }));
    const sent = [2 ** 15, 1].map((length) => ({ name: 'pop', input: ['x'.repeat(length)] }));
    expect(results(await post(queue(1, sent)))).toEqual([2 ** 15, 1]);
    const records = await Array.fromAsync([1, 2], async (offset) => recordedCommand(await store.batch(offset)));
    expect(records).toMatchObject([unstorable, { input: ['x'] }]);
  });
});

describe('a record', () => {
  it('is in no delivery, stream, fold or snapshot, and no client sees it', async () => {
    const seen = valueProjection({
      name: 'seen',
      events,
      value: t.string,
      initial: '',
      on: { Opened: (_value, _event, { meta }) => JSON.stringify(meta) },
    });
    const delivery = gate();
    const effects = [mailsTo(() => delivery.passed)];
    const store = createStore({ tables: servedTables, events, effects, projections: [seen], streamsAsState: true });
    const emit = commandOn(servedTables, events)(
      t.string,
      (tx) => {
        tx.accounts.insert({ id: 'a', owner: 'ada', balance: 0 });
        tx.emit('Opened', { id: 'a' }, { stream: 'a' });
      },
      { allow: true },
    );
    const visible = { access: { accounts: { read: true, past: true } }, meta: ['command', 'memoirRecord'] };
    const handler = serve(store, { commands: { emit }, authenticate, record: true, ...visible });
    await poster(handler)({ id: '1', name: 'emit', input: 'private' });
    expect(recordedCommand(store.batch(1))?.input).toBe('private');

    const history = await handler(postRequest({ table: 'accounts', key: 'a' }, {}, 'http://bank.test/history'));
    for (const text of [await history.text(), new TextDecoder().decode(await store.snapshot().toBytes())]) {
      expect(text).toContain('"command":"emit"');
      expect(text).not.toContain('private');
    }
    delivery.open();
  });

  it('counts toward the bytes of the window, but not toward the limit of its batch', async () => {
    const commands = { ignore: command(t.string, () => undefined, { allow: true }) };
    const { store, post } = servedBank(
      { record: true, commands },
      { keep: { bytes: 50_000 }, batchBytesMax: 5000, rowBytesMax: 1000 },
    );
    await post(
      queue(
        1,
        Array.from({ length: 20 }, () => ({ name: 'ignore', input: 'x'.repeat(20_000) })),
      ),
    );
    await expect.poll(() => store.retainedFrom).toBeGreaterThan(10);
    expect(recordedCommand(store.batch(20))).toMatchObject({ incomplete: undefined, outcome: { status: 'accepted' } });
  });
});

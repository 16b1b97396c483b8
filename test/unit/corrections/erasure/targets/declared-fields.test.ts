import * as t from 'io-ts';
import { createStore, date, effects, event, table } from 'memoir';
import { describe, expect, it } from 'vitest';
import { eraseAsAdvised, eraseKeeping } from '../../../../support/stores/erase-as-advised.js';

const patients = table(t.strict({ no: t.Int, name: t.string, weight: t.number }), { primaryKey: 'no' });
const doctors = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const tables = { patients, doctors };
const Data = t.intersection([
  t.strict({ patient: t.Int, doctor: t.string, kg: t.number, born: date, note: t.string }),
  t.partial({ name: t.string }),
]);
const Weighed = event(Data, {
  personal: [
    {
      table: 'patients',
      key: 'patient',
      fields: { kg: 0, born: new Date(0), name: undefined },
      from: { kg: 'weight' },
    },
    { table: 'doctors', key: 'doctor', fields: {} },
  ],
});
const born = new Date('1990-05-01');
const weighed = (patient: number) => ({ patient, doctor: 'house', kg: 71.5, born, name: 'Rose', note: 'likes Rose' });
const patient = { table: 'patients', key: 1 } as const;

function create() {
  const store = createStore({
    tables,
    events: { Weighed },
    personalMeta: { table: 'patients', key: 'patient', fields: { ip: undefined, age: 0 } },
  });
  store.transact((tx) => [
    tx.patients.insert({ no: 1, name: 'Rose', weight: 71.5 }),
    tx.doctors.insert({ id: 'house' }),
  ]);
  for (const no of [1, 2])
    store.transact((tx) => tx.emit('Weighed', weighed(no)), { meta: { patient: no, ip: '::1', age: 36, why: 'Rose' } });
  return { store, data: (offset: number) => store.batch(offset).events[0]!.data };
}

describe('fields that are declared as personal', () => {
  it('are erased exactly, numbers and dates too, and texts elsewhere in the event can be kept', async () => {
    const { store, data } = create();
    const { kept } = await eraseKeeping(store, patient);
    expect(data(2)).toStrictEqual({ patient: 1, doctor: 'house', kg: 0, born: new Date(0), note: 'likes Rose' });
    expect(data(3)).toEqual(weighed(2));
    expect(kept).toContainEqual(expect.objectContaining({ place: 'event:Weighed.note', offsets: [2, 3] }));
  });

  it('are erased in `meta`, whose other properties need `eraseIn`', async () => {
    const { store } = create();
    store.transact(() => undefined, { evenEmpty: true, meta: { patient: { not: 'a key' }, age: 1 } });
    await eraseAsAdvised(store, patient);
    expect(store.batch(2).meta).toStrictEqual({ patient: 1, age: 0, why: 'erased' });
    expect(store.batch(3).meta).toStrictEqual({ patient: 2, ip: '::1', age: 36, why: 'Rose' });
    expect(store.batch(4).meta['age']).toBe(1);
  });

  it('are erased when their source field is, and a string key is erased when its row is', async () => {
    const { store, data } = create();
    await eraseAsAdvised(store, patient, { fields: { weight: 1 } });
    expect(data(2)).toEqual({ ...weighed(1), kg: 0 });
    await eraseAsAdvised(store, { table: 'doctors', key: 'house' });
    expect(data(3)).toEqual({ ...weighed(2), doctor: 'erased' });
  });

  it('stay if they belong to another row, even if they match `texts`', async () => {
    const { store, data } = create();
    await eraseAsAdvised(store, patient, { texts: ['rose'] });
    expect(data(3)).toMatchObject({ name: 'Rose' });
  });

  it('can belong to the row that a function names, also in pending deliveries', async () => {
    const Paid = event(t.strict({ cents: t.Int }), {
      personal: {
        table: 'patients',
        key: (_, stream) => (stream === undefined ? undefined : Number(stream)),
        fields: { cents: 0 },
      },
    });
    const bank = effects({
      name: 'bank',
      events: { Paid },
      retry: { times: 0 },
      on: { Paid: () => Promise.reject(new Error('down')) },
    });
    const store = createStore({ tables, events: { Paid }, effects: [bank], onError: () => undefined });
    store.transact((tx) => [{ stream: '1' }, { stream: '2' }, {}].map((to) => tx.emit('Paid', { cents: 4711 }, to)));
    await store.effects.idle();
    await eraseAsAdvised(store, patient);
    expect(store.batch(1).events.map(({ data }) => data.cents)).toEqual([0, 4711, 4711]);
    expect(JSON.stringify(store.effects.parked()).match(/"cents":\d+/g)).toEqual([
      '"cents":0',
      '"cents":4711',
      '"cents":4711',
    ]);
    expect(store.effects.parked().map(({ parked }) => parked?.error)).toEqual(['erased', 'down', 'down']);
    store.close();
  });
});

describe('a declaration of personal fields', () => {
  it.each([
    ['personal', 'patients'],
    ['personal.table', { key: 'patient', fields: {} }],
    ['personal.key', { table: 'patients', key: 'no', fields: {} }],
    ['personal.key', { table: 'patients', key: [], fields: {} }],
    ['personal.0.fields', [{ table: 'patients', key: 'patient', fields: { weight: 0 } }]],
    ['personal.from', { table: 'patients', key: 'patient', fields: {}, from: { kg: 'weight' } }],
    ['personal.field', { table: 'patients', key: 'patient', field: {} }],
  ])('is refused at %s: %j', (path, personal) => {
    expect(() => event(Data, { personal } as never)).toThrow(
      expect.objectContaining({ code: 'DefinitionInvalid', path }) as Error,
    );
  });

  it.each([
    ['DefinitionInvalid', { table: 'patient', key: 'patient', fields: {} }],
    ['DefinitionInvalid', { table: 'patients', key: ['patient', 'kg'], fields: {} }],
    ['DefinitionInvalid', { table: 'patients', key: 'patient', fields: { kg: 0 }, from: { kg: 'mass' } }],
    ['EventInvalid', { table: 'patients', key: 'patient', fields: { kg: undefined } }],
  ] as const)('lets an erasure fail with %s, which changes nothing: %j', async (code, personal) => {
    const store = createStore({ tables, events: { Weighed: event(Data, { personal }) } });
    store.transact((tx) => tx.emit('Weighed', weighed(1)));
    await expect(eraseAsAdvised(store, patient)).rejects.toMatchObject({ code });
    expect([store.head, store.batch(1).events[0]!.data]).toEqual([1, weighed(1)]);
  });
});

it('events stored with streamsAsState are erased too, even after their batches have left the log', async () => {
  const Noted = event(t.strict({ text: t.string }), { personal: [] });
  const store = createStore({ tables, events: { Weighed, Noted }, streamsAsState: true, keep: { batches: 1 } });
  store.transact(
    (tx) => [tx.emit('Weighed', weighed(1), { stream: 'ward' }), tx.emit('Noted', { text: '' }, { stream: 'of Rose' })],
    { id: 'for Rose' },
  );
  store.transact((tx) => {
    tx.patients.insert({ no: 1, name: 'Rose', weight: 1 });
    tx.emit('Noted', { text: 'Rose' }, { stream: 'ward' });
  });
  const eraseIn = [
    { place: 'event:Noted.text', by: 'text' },
    { place: 'all:streams', by: 'of' },
  ];
  await eraseAsAdvised(store, patient, { texts: ['Rose'], eraseIn });
  expect([...store.stream('ward').read()]).toMatchObject([
    { id: expect.stringMatching(/^erased:/), data: { kg: 0, note: 'erased' } },
    { data: { text: 'erased' } },
  ]);
  expect(store.stream('of Rose').head).toBe(0);
  expect(new TextDecoder().decode(await store.snapshot().toBytes())).not.toContain('Rose');
});

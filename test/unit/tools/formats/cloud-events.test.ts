import * as t from 'io-ts';
import { firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { toCloudEvents, type FormatInput } from '../../../../src/entries/formats.js';
import { createStore, date, event as defineEvent, table } from '../../../../src/entries/index.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const lineage = 'log-1';
const idsOf = (batch: FormatInput) => toCloudEvents(batch, { lineage }).map(({ id }) => id);

function shop() {
  const store = createStore({
    tables: { people: table(t.strict({ id: t.string }), { primaryKey: 'id' }) },
    events: {
      Called: defineEvent(t.strict({ who: t.string }), {
        personal: { table: 'people', key: 'who', fields: { who: 'erased' } },
      }),
      Paid: defineEvent(t.strict({ cents: t.bigint, at: date }), { personal: [] }),
    },
    clock: () => 5000,
  });
  store.transact(
    (tx) => {
      tx.people.insert({ id: 'ada@example.org' });
      tx.emit('Called', { who: 'ada@example.org' }, { stream: 'calls-ada@example.org' });
      tx.emit('Paid', { cents: 5n, at: new Date(0) });
      tx.emit('Paid', { cents: 5n, at: new Date(0) });
    },
    { meta: { actor: 'root' } },
  );
  return store;
}

describe('toCloudEvents', () => {
  it('writes the attributes of an event, without meta', () => {
    const [called, paid] = toCloudEvents(shop().batch(1), { lineage, source: '/shop' });
    expect(called).toStrictEqual({
      specversion: '1.0',
      id: '1-9999565282cc33e9ce5c1fdcdd180e7f',
      source: '/shop',
      type: 'Called',
      time: '1970-01-01T00:00:05.000Z',
      lineage,
      sequence: '0000000000000001-0000000000',
      subject: 'calls-ada@example.org',
      partitionkey: 'calls-ada@example.org',
      streamposition: '1',
      datacontenttype: 'application/json',
      data: { who: 'ada@example.org' },
    });
    expect(paid).not.toHaveProperty('subject');
    expect(paid?.data).toEqual({ cents: '5', at: '1970-01-01T00:00:00.000Z' });
  });

  it('gives nothing for a marker, and refuses a batch without a lineage', () => {
    expect(toCloudEvents({ marker: 'progress', offset: 1 })).toEqual([]);
    expect(() => toCloudEvents(shop().batch(1))).toThrow('pass { lineage: store.lineage }');
  });
});

describe('the id of an event', () => {
  it('differs for equal events, at other offsets, and in other logs', () => {
    const batch = shop().batch(1);
    const ids = [batch, { ...batch, offset: 2 }, { ...batch, lineage: 'log-2' }].flatMap(idsOf);
    expect(new Set(ids).size).toBe(9);
  });

  it('is the same through a filter, and after an erasure', async () => {
    const store = shop();
    const ids = idsOf(store.batch(1));
    expect(idsOf(await firstValueFrom(store.changes({ from: 1, events: ['Paid'] })))).toEqual(ids.slice(1));
    await eraseAsAdvised(store, { table: 'people', key: 'ada@example.org' });
    expect(JSON.stringify(toCloudEvents(store.batch(1), { lineage }))).not.toContain('ada@');
    expect(idsOf(store.batch(1))).toEqual(ids);
  });
});

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { DEFINITION_OF, type HasDefinitions } from '../../../../src/core/facade.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { conditionOf } from '../../../../src/tools/inspector/condition.js';

const row = {
  id: 't1',
  title: 'Print (2) invoices',
  due: new Date('2026-03-01T10:00Z'),
  winter: new Date('2026-01-01T10:00Z'),
  tags: [{ name: 'Urgent' }],
  count: 17,
  bytes: Uint8Array.of(1),
};
const holds = (text: string, zone?: string) => conditionOf(text, zone)(row);

describe('a filter', () => {
  it('searches all fields for a word or a text in quotes', () => {
    for (const text of ['invoices', 'PRINT', "'print (2)'", '"(2) inv"', 'urgent', '17', '2026-03-01T10'])
      expect(holds(text), text).toBe(true);
    for (const text of ['letters', 'bytes', "'Print .2.'", '2026-04']) expect(holds(text), text).toBe(false);
  });

  it('searches at any depth, in all items, and in what the page shows of keys, bytes and times', () => {
    const large = { a: [[[[[[{ key: 'deep' }]]]]]], b: [...'x'.repeat(500), 'late'], c: Uint8Array.of(202, 254) };
    for (const text of ['deep', 'late', 'key', 'cafe']) expect(conditionOf(text)(large), text).toBe(true);
    expect(['"03-01 11:00:00.000"', '"03-01 10:00"'].map((text) => holds(text, 'Europe/Paris'))).toEqual([true, false]);
  });

  it('refuses a path that no row can have, and names those that there are', () => {
    const Place = t.strict({ city: t.string, zip: t.number });
    const Row = t.strict({
      id: t.string,
      'a.b': t.number,
      home: t.union([Place, t.null]),
      stops: t.array(Place),
      byName: t.record(t.string, Place),
      any: t.unknown,
    });
    const view: object = createStore({ tables: { rows: table(Row, { primaryKey: 'id' }) } }).now();
    const { shape } = (view as HasDefinitions)[DEFINITION_OF]('rows')!;
    const parse = (field: string) => () => conditionOf(`${field} = 1`, 'UTC', shape);
    for (const field of ['a.b', 'home.city', 'stops.7.zip', 'stops.length', 'byName.x.city', 'any.x.y'])
      expect(parse(field), field).not.toThrow();
    expect(parse('hmoe')).toThrow('there is no field hmoe; the fields are id, a.b, home, stops, byName, any');
    expect(parse('home.town')).toThrow('the fields are home.city, home.zip');
    expect(parse('stops.city')).toThrow('the fields are stops.0, stops.length');
    expect(parse('byName.x.town')).toThrow('the fields are byName.x.city, byName.x.zip');
    expect(parse('id.length')).toThrow('id has no fields');
  });

  describe('with null or missing', () => {
    const Place = t.strict({ city: t.string, zip: t.union([t.number, t.undefined]) });
    const Row = t.strict({
      id: t.string,
      assignee: t.union([t.string, t.undefined]),
      prio: t.union([t.number, t.null]),
      'a.b': t.union([t.number, t.null]),
      both: t.union([t.string, t.null, t.undefined]),
      home: t.union([Place, t.null]),
      work: Place,
      stops: t.array(Place),
      byName: t.record(t.string, t.number),
      any: t.unknown,
    });
    const view: object = createStore({ tables: { rows: table(Row, { primaryKey: 'id' }) } }).now();
    const parse = (text: string) => conditionOf(text, 'UTC', (view as HasDefinitions)[DEFINITION_OF]('rows')!.shape);

    it.each([
      ['assignee = null', 'null is a value only in quotes; write "assignee is missing"'],
      ['assignee = missing', 'write "assignee is missing"'],
      ['both != NULL', 'write "both is not null"'],
      ['both = missing', 'write "both is missing"'],
      ['prio is missing', 'prio is never missing; write "prio is null"'],
      ['prio is not missing', 'write "prio is not null"'],
      ['a.b is missing', 'write "a.b is null"'],
      ['work.city is missing', 'work.city always has a value'],
      ['stops.length is missing', 'stops.length always has a value'],
      ['id = null', 'id always has a value'],
    ])('refuses %s, and advises the form that can hold', (text, advice) => {
      expect(() => parse(text)).toThrow(new RegExp(`${advice}$`));
    });

    it('accepts each test that can hold, and the words in quotes', () => {
      const stored = { id: 'missing', prio: null, 'a.b': null, home: null, work: {}, stops: [], byName: {}, any: null };
      const missing = ['assignee', 'both', 'home.city', 'work.zip', 'stops.0', 'stops.0.city', 'byName.x', 'any.x'];
      for (const field of missing) expect(parse(`${field} is missing`)(stored), field).toBe(true);
      for (const field of ['prio', 'a.b', 'home', 'any', ...missing])
        expect(parse(`${field} is null`)(stored), field).toBe(true);
      expect(parse("id = 'missing' and id != 'null' and id is not null")(stored)).toBe(true);
    });
  });

  it('refuses `contains` for values that contain nothing', () => {
    for (const text of ['count contains 7', 'tags.0 contains Urgent'])
      expect(() => holds(text)).toThrow('contains needs a text or a list');
  });

  it('reads times right in the hours around a change of the clocks', () => {
    const due = new Date('2026-03-29T00:30Z');
    expect(conditionOf('due = "2026-03-29 01:30"', 'Europe/Paris')({ due })).toBe(true);
  });

  it("takes a bare date as the whole day in the user's zone, also when the clocks change", () => {
    const times = ['01T03:59:59.999', '01T04:00', '02T04:59:59.999', '02T05:00'];
    const rows = times.map((time) => ({ due: new Date(`2026-11-${time}Z`) }));
    expect(rows.map(conditionOf('due = 2026-11-01', 'America/New_York'))).toEqual([false, true, true, false]);
    expect(rows.map(conditionOf('due = 2026-11-01Z', 'America/New_York'))).toEqual([true, true, false, false]);
    expect(holds('due <= 9999-12-31')).toBe(true);
  });

  it('finds a bigint as the page shows it', () => {
    expect(['12', '12n', 'n'].map((text) => conditionOf(text)({ a: 12n }))).toEqual([true, true, false]);
  });

  it('advises quotes for several words, but not for a comparison', () => {
    const shape = { kind: 'record', fields: [] } as never;
    for (const text of ['Printer 12', 'it is broken', '2026-03-01 10:00:00.000', "O'Brien"])
      expect(() => conditionOf(text, 'UTC', shape), text).toThrow('To search for this text, put it in quotes');
    expect(() => conditionOf('pri = 1', 'UTC', shape)).toThrow(/^(?!.*quotes).*no field pri/);
  });

  it('is a condition if it has more than one word', () => {
    expect(holds('count = 17 and id = t1')).toBe(true);
    expect(() => holds('two words')).toThrow('expected =, <, contains or the like after two');
  });

  it("interprets times in the user's time zone", () => {
    expect(holds('due = "2026-03-01 11:00"', 'Europe/Paris')).toBe(true);
    expect(holds('due = 2026-03-01T10:00', 'Europe/Paris')).toBe(false);
    expect(holds('due = 2026-03-01T10:00Z', 'Europe/Paris')).toBe(true);
    expect(holds('due >= 2026-03-01', 'America/New_York')).toBe(true);
    expect(holds('winter = 2026-01-01T05:00', 'America/New_York')).toBe(true);
    expect(() => holds('due > 2026-02-30')).toThrow('cannot be compared');
    expect(() => holds('due = soon')).toThrow('cannot be compared');
  });
});

import { param, queryOn } from 'memoir/query';
import { describe, expect, it } from 'vitest';

import { query, tables, tracker } from '../../support/queries/tracker.js';

const failure = (fields: object) => expect.objectContaining(fields);

describe('the data of a query', () => {
  it('are JSON, with Dates, bigints, bytes and infinities', () => {
    const where = {
      modified: new Date(1000),
      cents: 2n ** 70n,
      digest: Uint8Array.of(1, 255),
      points: { lt: Infinity },
    };
    const sent = query('issues', { where, orderBy: { points: 'desc', id: 'asc' }, limit: undefined });
    expect(sent.data).toStrictEqual({
      from: 'issues',
      where: {
        modified: { $date: 1000 },
        cents: { $bigint: '1180591620717411303424' },
        digest: { $bytes: 'Af8' },
        points: { lt: { $number: 'Infinity' } },
      },
      orderBy: [{ points: 'desc' }, { id: 'asc' }],
    });
    const store = tracker(3);
    store.transact((tx) => tx.issues.update(1, { cents: where.cents, digest: where.digest }));
    expect(query.parse(JSON.parse(JSON.stringify(sent)))(store.now())).toEqual([store.now().issues.get(1)]);
  });

  it('have the same key in any order of properties, except that of orderBy', () => {
    const { key } = query('issues', { where: { id: 1, points: 2 }, orderBy: { points: 'asc', title: 'asc' } });
    expect(
      query('issues', { orderBy: [{ points: 'asc' }, { title: 'asc' }], where: { points: param('p'), id: 1 } })({
        p: 2,
      }).key,
    ).toBe(key);
    expect(query('issues', { where: { id: 1, points: 2 }, orderBy: { title: 'asc', points: 'asc' } }).key).not.toBe(
      key,
    );
  });

  it('keep the order of named group keys, also if their properties are sorted on the way', () => {
    const byTitle = query('issues', { groupBy: { title: 'title', points: 'points' }, limit: 2 });
    const byPoints = query('issues', { groupBy: { points: 'points', title: 'title' }, limit: 2 });
    const db = tracker(8).now();
    expect(byTitle(db)).not.toEqual(byPoints(db));
    expect(byTitle.key).not.toBe(byPoints.key);
    expect(query.parse(JSON.parse(byTitle.key))(db)).toEqual(byTitle(db));
  });

  it('do not change with the objects that they were made of', () => {
    const [ids, modified] = [[1], new Date(1000)];
    const found = query('issues', { where: { id: { in: ids }, modified }, select: ['id'] });
    ids[0] = 2;
    modified.setTime(0);
    expect(found(tracker(3).now())).toEqual([{ id: 1 }]);
    expect(Object.isFrozen(found.data.where)).toBe(true);
  });
});

describe('parameters', () => {
  const since = query('issues', { where: { modified: { gte: param('time') }, title: param('title') }, select: ['id'] });

  it('can be sent apart from their template', () => {
    const received = query.parse(JSON.parse(JSON.stringify(since)), {
      params: { time: { $date: 2000 }, title: 'title 1' },
    });
    expect(received(tracker(5).now())).toEqual([{ id: 3 }]);
  });

  it.each([
    [{}, 'the parameter "title" has no value'],
    [{ title: { ne: '' } }, 'must be a value or a list of values'],
    [{ title: { $param: 'title' } }, 'must be a value or a list of values'],
    [{ title: ['a'] }, 'is not a value'],
    [{ title: 1 }, 'must be of the type string, got 1'],
  ])('are refused if they are not values of their fields: %j', (params, message) => {
    expect(() => since({ time: new Date(0), ...params } as never)).toThrow(message);
  });
});

describe('parse', () => {
  it.each<[object, string, string]>([
    [{ from: 'constructor' }, 'from', 'there is no table "constructor": use users, issues, comments'],
    [{ order: {} }, 'issues.order', 'there is no option "order"'],
    [{ where: [] }, 'issues.where', 'must be an object'],
    [{ where: null }, 'issues.where', 'must be an object'],
    [{ where: { stauts: 'open' } }, 'issues.where.stauts', 'there is no field "stauts": use id, status'],
    [{ where: { 'place.town': 'a' } }, 'issues.where.place.town', 'there is no field'],
    [{ where: { id: { below: 1 } } }, 'issues.where.id.below', 'there is no operator "below"'],
    [{ where: { $nor: [] } }, 'issues.where.$nor', 'there is no operator'],
    [{ where: { id: undefined } }, 'issues.where.id', 'is undefined'],
    [{ where: { id: { in: 1 } } }, 'issues.where.id.in', 'must be a list'],
    [{ where: { id: { contains: '1' } } }, 'issues.where.id.contains', 'needs a field with strings'],
    [{ where: { id: { some: 1 } } }, 'issues.where.id.some', 'needs a field with arrays'],
    [{ where: { id: { $param: 'id' } } }, 'query.where.id', 'has no value'],
    [{ where: { title: null } }, 'issues.where.title', 'must be of the type string, got null'],
    [{ where: { title: '\ud800' } }, 'query.where.title', 'lone surrogate'],
    [{ where: { title: () => true } }, 'query.where.title', 'is not a value'],
    [{ where: () => true }, 'query.where', 'apply the function to its result'],
    [{ where: [{ id: 1 }] }, 'issues.where', '{ $or: […] }'],
    [{ where: { OR: [{ id: 1 }] } }, 'issues.where.OR', '{ $or: […] }'],
    [{ where: { not: { id: 1 } } }, 'issues.where.not', '{ $not: … }'],
    [{ where: { id: Promise.resolve(1) } }, 'query.where.id', 'await it'],
    [{ where: { title: /a/ } }, 'query.where.title', 'use startsWith'],
    [{ where: { id: { in: new Set([1]) } } }, 'query.where.id.in', '{ in: [...values] }'],
    [{ where: { id: [1, 2] } }, 'issues.where.id', '{ in: […] }'],
    [{ where: { id: { ne: [1, 2] } } }, 'issues.where.id.ne', '{ notIn: […] }'],
    [{ where: { labels: ['a'] } }, 'issues.where.labels', '{ some: … }'],
    [{ where: { labels: 'a' } }, 'issues.where.labels', '{ some: … }'],
    [{ where: { labels: { contains: 'a' } } }, 'issues.where.labels.contains', '{ some: … }'],
    [{ where: { place: { city: 'a' } } }, 'issues.where.place.city', '{ "place.city": … }'],
    [{ where: { place: { eq: { city: 'a' } } } }, 'issues.where.place.eq', 'by its path'],
    [{ where: { comments: { text: 'a' } } }, 'issues.where.comments', '{ $has: { "comments"'],
    [{ where: { modified: '2026-01-01' } }, 'issues.where.modified', 'must be of the type date'],
    [{ where: { modified: new Date(NaN) } }, 'query.where.modified', 'an invalid Date'],
    [{ where: { cents: { $bigint: '1.5' } } }, 'issues.where.cents', 'is not a value'],
    [{ where: { $has: { owner: true } } }, 'issues.where.$has.owner', 'there is no relation "owner"'],
    [{ with: { assignee: { limit: 1 } } }, 'issues.with.assignee.limit', 'use where, select, with'],
    [{ select: ['place.city'] }, 'issues.select.0', 'must be a whole field'],
    [{ orderBy: { id: 'up' } }, 'issues.orderBy.id', "must be 'asc' or 'desc'"],
    [{ orderBy: { labels: 'asc' } }, 'issues.orderBy.labels', 'needs single values'],
    [{ limit: -1 }, 'issues.limit', 'must be a whole number'],
    [{ limit: null }, 'issues.limit', 'must be a whole number'],
    [{ groupBy: ['comments.text'] }, 'issues.groupBy.0', 'there is no field'],
    [{ groupBy: ['id'], select: ['id'] }, 'issues.select', 'there is no option'],
    [{ groupBy: ['id'], measures: { id: 'count' } }, 'issues.measures.id', 'is named twice'],
    [{ measures: { x: { sum: 'title' } } }, 'issues.measures.x', 'needs a field with numbers'],
    [{ measures: { x: { median: 'id' } } }, 'issues.measures.x', 'there is no measure'],
  ])('names the place of a problem: %j', (data, path, message) => {
    const expected = { code: 'OptionInvalid', reason: 'QueryInvalid', path, message: expect.stringContaining(message) };
    expect(() => query.parse({ from: 'issues', ...data })).toThrow(failure(expected));
  });

  it.each([[null], ['issues'], [[]], [undefined]])('refuses %j', (data) => {
    expect(() => query.parse(data)).toThrow(failure({ reason: 'QueryInvalid' }));
  });

  it('refuses a query beyond a limit, which can be changed', () => {
    const nested = (depth: number) => Array.from({ length: depth }).reduce<object>((inner) => ({ $not: inner }), {});
    const cases = {
      depthMax: nested(30),
      valuesMax: { id: { in: Array.from({ length: 2000 }, (_, i) => i) } },
      charactersMax: { title: 'a'.repeat(100_000) },
    };
    for (const [name, where] of Object.entries(cases)) {
      const expected = { reason: 'QueryTooLarge', message: expect.stringContaining(name) };
      expect(() => query.parse({ from: 'issues', where })).toThrow(failure(expected));
      expect(query.parse({ from: 'issues', where }, { [name]: 1e6 }).data.where).toEqual(where);
    }
    expect(() => query.parse({ from: 'issues', where: nested(100_000) }, { depthMax: Infinity })).toThrow('depthMax');
    expect(() => query.parse({ from: 'issues' }, { depthMax: NaN })).toThrow('must be a positive number');
  });
});

describe('queryOn', () => {
  it('leaves out references to tables that it was not given', () => {
    expect(() => queryOn({ issues: tables.issues }).parse({ from: 'issues', with: { assignee: true } })).toThrow(
      'there is no relation',
    );
  });

  it.each([[{}], [{ labels: 'name' }], [{ digest: 'name' }], [{ 'place.city': 'name' }]])(
    'refuses a relation on %j',
    (on) => {
      const relations = { issues: { odd: { table: 'users', on } } } as never;
      expect(() => queryOn(tables, { relations })).toThrow('must pair fields that can be part of a key');
    },
  );
});

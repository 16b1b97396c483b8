import { describe, expect, it } from 'vitest';

import {
  CELL,
  changedFields,
  cutText,
  DETAIL,
  keyFromText,
  keyToText,
  shown,
  shownFields,
  textOf,
} from '../../../../src/tools/inspector/shown.js';

describe('a value in an answer', () => {
  it('keeps the type of what JSON cannot hold', () => {
    const row = { date: new Date(5), bytes: Uint8Array.of(1, 255), big: 12n, none: NaN, minus: -0, gone: undefined };
    expect(shownFields(row, CELL)).toEqual([
      ['date', { date: 5 }],
      ['bytes', { bytes: '01ff', length: 2 }],
      ['big', { special: '12n' }],
      ['none', { special: 'NaN' }],
      ['minus', { special: '-0' }],
    ]);
  });

  it('stays a plain object even if its keys look like type tags or __proto__', () => {
    const disguised = JSON.parse('{"date": 5, "__proto__": {"polluted": true}}') as object;
    const value = JSON.parse(JSON.stringify(shown(disguised, CELL))) as object;
    const inner = { fields: [['polluted', true]], length: 1 };
    expect(value).toEqual({
      fields: [
        ['date', 5],
        ['__proto__', inner],
      ],
      length: 2,
    });
    expect('polluted' in {}).toBe(false);
  });

  it('is cut to a limited size, however it nests', () => {
    let deep: unknown = 'x'.repeat(10_000);
    for (let i = 0; i < 6; i++) deep = Array.from({ length: 1000 }, () => deep);
    expect(JSON.stringify(shown(deep, DETAIL)).length).toBeLessThan(200_000);
    expect(shown(['a'.repeat(1000)], CELL)).toEqual({ list: [{ text: 'a'.repeat(120), length: 1000 }], length: 1 });
    const wide = Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`f${i}`, i]));
    expect(shown(wide, DETAIL)).toMatchObject({ fields: { length: 100 }, length: 5000 });
    expect(shownFields(wide, CELL)).toHaveLength(5000);
    expect(shown(10n ** 200n, CELL)).toEqual({ special: `1${'0'.repeat(119)}…n` });
  });

  it('has the items of a Set or a Map, and as text the numbers that JSON lacks', () => {
    expect(shown({ ids: new Set([1]) }, CELL)).toEqual({ fields: [['ids', { list: [1], length: 1 }]], length: 1 });
    expect(JSON.parse(textOf([NaN, 2n, new Map([['a', 1]])]))).toEqual(['NaN', '2n', [['a', 1]]]);
  });

  it('does not end in half a character', () => {
    expect(cutText('ab😀', 3)).toBe('ab');
    expect(cutText('ab😀', 4)).toBe('ab😀');
  });
});

it('a key is the same after it was in a URL', () => {
  const key = ['a/b?', 7, new Date(3), null, 5n];
  expect(keyFromText(keyToText(key))).toEqual(key);
  expect(() => keyFromText('!')).not.toThrow();
  expect(() => keyFromText('AAAA')).toThrow('not a key');
});

it('the changes of a row are the fields that differ', () => {
  const before = { id: 1, a: [1, 2], b: 'x' };
  expect(changedFields(before, { id: 1, a: [1, 2], c: null })).toEqual([
    { name: 'b', before: 'x' },
    { name: 'c', after: null },
  ]);
  expect(changedFields(undefined, JSON.parse('{"constructor": 1}'))).toEqual([{ name: 'constructor', after: 1 }]);
});

describe('a change', () => {
  it('has the innermost paths that differ, however deep or late', () => {
    const rowWith = (last: number) => ({ a: { b: { c: { d: [...Array.from({ length: 200 }, () => 0), last] } } } });
    expect(changedFields(rowWith(1), rowWith(2))).toEqual([{ name: 'a.b.c.d.200', before: 1, after: 2 }]);
    expect(changedFields({ a: [] }, { a: {} })).toMatchObject([{ name: 'a', before: { list: [] } }]);
  });

  it('shows long texts and bytes where they begin to differ', () => {
    const same = '😀'.repeat(500);
    expect(changedFields({ a: `${same}-x` }, { a: `${same}-` })).toEqual([
      {
        name: 'a',
        before: { text: `${'😀'.repeat(8)}-x`, from: 984, length: 1002 },
        after: { text: `${'😀'.repeat(8)}-`, from: 984, length: 1001 },
      },
    ]);
    const [bytes] = changedFields({ a: new Uint8Array(99) }, { a: new Uint8Array(99).fill(255, 98) });
    expect(bytes!.after).toEqual({ bytes: `${'00'.repeat(16)}ff`, from: 82, length: 99 });
  });

  it('says if texts or bytes differ again after the part that it shows', () => {
    const middle = 'as agreed, '.repeat(20);
    const differsLater = (a: unknown, b: unknown) => changedFields({ a }, { a: b })[0]!.differsLater;
    expect(differsLater(`Dear ${middle}100.`, `Hiya ${middle}900.`)).toBe(true);
    expect(differsLater(`Dear ${middle}`, `Dear Ada, ${middle}`)).toBeUndefined();
    expect(differsLater('Dear', `Dear ${middle}`)).toBe(true);
    const ones = (count: number) => new Uint8Array(99).fill(1, 0, count);
    expect([32, 33].map((count) => differsLater(ones(0), ones(count)))).toEqual([undefined, true]);
  });

  it('counts the differences that it leaves out', () => {
    const changes = changedFields({ a: [] }, { a: Array.from({ length: 130 }, () => 1) });
    expect([changes.length, changes.at(-1)!.more]).toEqual([100, 30]);
  });
});

import { describe, expect, it } from 'vitest';

import { byteSearch } from '../../../../../src/corrections/erasure/texts/byte-search.js';
import { finderByPattern, finderByWord } from '../../../../../src/corrections/erasure/texts/text-search.js';
import { TextReplacer } from '../../../../../src/corrections/erasure/texts/text-replacer.js';

const texts = new Map([
  ['ada@example.org', 'x@y'],
  ['Ada', 'N.'],
  ['Ada Lovelace', 'N. N.'],
  ['+44 20', '0'],
  ['a.c', '$&'],
  ['été', 'e'],
  ['***', 'stars'],
  ['田中太郎', '某'],
  ['김철수', '某'],
]);

const replacerOf = (pairs: Iterable<readonly [string, string]>, spared: string[] = []) =>
  new TextReplacer(
    Array.from(pairs, ([old, by]) => ({ old, by })),
    spared,
  );

describe.each([
  ['a pattern', finderByPattern],
  ['an index of words', finderByWord],
])('finding texts by %s', (_, create) => {
  const find = create([...texts.keys()]);
  const replace = (text: string) =>
    find(text).reduceRight(
      (all, { at, found }) => all.slice(0, at) + texts.get(found)! + all.slice(at + found.length),
      text,
    );

  it.each([
    ['ada@example.org', 'x@y'],
    [
      'to <ada@example.org>, xada@example.org and ada@example.organic',
      'to <x@y>, xada@example.org and ada@example.organic',
    ],
    ['Ada Lovelace, Ada Love and Adam', 'N. N., N. Love and Adam'],
    ['AdaAda Ada', 'AdaAda N.'],
    ['call +44 20, not +44 201 or 1+44 20', 'call 0, not +44 201 or 1+44 20'],
    ['abc a.c', 'abc $&'],
    ['l’été étés', 'l’e étés'],
    ['?to=x%20Ada%20Lovelace&by=%2BAda', '?to=x%20N.%20Lovelace&by=%2BN.'],
    [String.raw`{"a":"Dear\nAda","b":"\u00e4Ada"}`, String.raw`{"a":"Dear\nN.","b":"\u00e4N."}`],
    ['田中太郎さんへ、Adaさん', '某さんへ、N.さん'],
    ['김철수는', '某는'],
    ['', ''],
  ])('turns %o into %o', (text, expected) => {
    expect(replace(text)).toBe(expected);
  });
});

it('many texts are replaced in a time that does not depend on their number', () => {
  const many = new Map(Array.from({ length: 50_000 }, (_, i) => [`text-${(i * 7919) % 1e6}x`, 'gone']));
  const replacer = replacerOf(many);
  const replace = (text: string) => replacer.replace(text);
  const { user } = process.cpuUsage();
  for (let i = 0; i < 10_000; i++) replace(`a string without any of them, number ${i}`);
  expect(process.cpuUsage().user - user).toBeLessThan(2e6);
  expect(replace('text-7919x')).toBe('gone');
});

it('finds the longest of many texts with the same first word, without trying each', () => {
  const many = Array.from({ length: 50_000 }, (_, i) => `order ${i} shipped`);
  const find = finderByWord([...many, 'order', 'order 1', '(order)']);
  const foundIn = (text: string) => find(text).map(({ found }) => found);
  expect(foundIn('order 1 shippedx, order 12x, (order)')).toEqual(['order 1', 'order', '(order)']);
  const { user } = process.cpuUsage();
  const some = many.slice(0, 5000);
  expect(some.flatMap(foundIn)).toEqual(some);
  expect(process.cpuUsage().user - user).toBeLessThan(2e6);
});

describe('a text replacer', () => {
  const replacer = replacerOf(texts);

  it.each([
    ['ada@example.org', 'To ADA@Example.ORG.', 'To x.'],
    ['Été', 'l’ÉTÉ, l’été', 'l’x, l’x'],
    ['Οδυσσεύς', 'ΟΔΥΣΣΕΎΣ!', 'x!'],
    ['İpek Işık', 'İİ ipek IŞIK', 'İİ x'],
    ['𐐀𐐁', 'a 𐐨𐐩 b', 'a x b'],
  ])('finds %o in any letter case, also in bytes', (old, text, expected) => {
    expect(replacerOf([[old, 'x']]).replace(text)).toBe(expected);
    expect(byteSearch([old])(new TextEncoder().encode(text))).toBe(true);
  });

  it('spares whole occurrences of other values', () => {
    const york = replacerOf([['York', 'x']], ['New York', 'York upon York']);
    expect(york.replace('NEW YORK, York, renew York, York upon York')).toBe('NEW YORK, x, renew x, York upon York');
    expect([york.isIn('New York'), york.occursIn('New York')]).toEqual([false, true]);
  });

  it('finds a text of a megabyte', () => {
    const long = 'Lorem ipsum '.repeat(80_000).trim();
    expect(
      replacerOf([
        [long, 'x'],
        ['Ada', 'N.'],
      ]).replace(`Ada: ${long}.`),
    ).toBe('N.: x.');
    expect(byteSearch([long])(new TextEncoder().encode(long))).toBe(true);
  });

  it('copies only data with one of the texts, and keeps the names of fields', () => {
    const data = { Ada: 1, list: ['Ada', NaN, new Date(0)], 'ada@example.org': [{ b: null }] };
    expect(replacer.replace(data)).toStrictEqual({ Ada: 1, list: ['N.', NaN, new Date(0)], 'x@y': [{ b: null }] });
    const other = { list: [NaN, -0, 'Adam'], at: new Date(0), raw: new Uint8Array(1) };
    expect(replacer.replace(other)).toBe(other);
    expect([replacer.isIn(data), replacer.isIn(other), replacer.isIn(17)]).toEqual([true, false, false]);
  });
});

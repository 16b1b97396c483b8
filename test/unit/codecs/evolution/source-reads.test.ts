import { expect, it } from 'vitest';

import { stepMayRead, upgradeMayRead } from '../../../../src/codecs/evolution/source-reads.js';

/** A function with exactly this source text. */
const code = (text: string) => Object.assign(() => {}, { toString: () => text });

it.each([
  '(r) => ({ id: r.id, n: r["n"] * 100 })',
  'e=>({...e,n:e.n*100})',
  '({ n, ...rest }) => ({ n: n * 100, ...rest })',
  'function step(row, origin) { return { ...row, at: origin.at }; }',
  '2({ id, notes }) { return { id, notes }; }',
])('knows that a step does not read a field: %s', (text) => {
  expect(stepMayRead(code(text), ['note'])).toBe(false);
});

it.each([
  '(r) => ({ id: r.id, memo: r.note })',
  '({ note, ...rest }) => rest',
  '(r) => convert(r)',
  '(r) => convert({ ...r })',
  '({ id, ...rest }) => ({ id, memo: format(rest) })',
  '(r) => ({ id: r.id, memo: r[OLD_NAME] })',
  '({ [OLD_NAME]: memo }) => ({ memo })',
  '(...all) => convert(...all)',
  'function (r) { return convert(arguments); }',
  String.raw`(r) => ({ memo: r.not\u0065 })`,
  'function () { [native code] }',
])('assumes that a step reads a field: %s', (text) => {
  expect(stepMayRead(code(text), ['note'])).toBe(true);
});

it.each([
  'run(old, tx) { for (const { id, n } of old.a.scan()) tx.b.put({ id, n }); }',
  '(e,t)=>{for(const o of e.a.scan())t.b.put({id:o.id})}',
  'run(old, tx, rows) { for (const row of rows) tx.b.put({ id: row.id }); }',
  'run(old, tx) { for (const row of old.other.scan()) tx.b.put(row); }',
])('knows that an upgrade does not read a field: %s', (text) => {
  expect(upgradeMayRead(code(text), 'a', ['note'], 'a')).toBe(false);
});

it.each([
  'run(old, tx) { for (const { id, note } of old.a.scan()) tx.b.put({ id, note }); }',
  'run(old, tx) { for (const row of old.a.scan()) tx.b.put(row); }',
  'run(old, tx) { for (const { id, ...rest } of old.a.scan()) tx.b.put({ ...rest }); }',
  'run(old, tx) { for (const { id } of old.a.byText.scan()) tx.b.put({ id }); }',
  'run(old, tx, rows) { rows.forEach(move); }',
  '(old, tx) => move(old, tx)',
  '({ a }, tx) => move(a, tx)',
])('assumes that an upgrade reads a field: %s', (text) => {
  expect(upgradeMayRead(code(text), 'a', ['note'], 'a')).toBe(true);
});

import fc from 'fast-check';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { parseJson } from '../../../../src/codecs/values/parse-json.js';
import { avro } from '../../../../src/entries/avro.js';
import { json, valueCoder } from '../../../../src/entries/index.js';

/** After the first name of each pair, `JSON.parse` of Node 24 and 26 returns it in place of the second. */
const PAIRS = [
  ['\\', '"'],
  ['\\', '\n'],
  ['C:\\', 'C:"'],
  ['C:\\\\tem', 'C:\\temp'],
] as const;

const objectsOf = (names: readonly string[]) => names.map((name) => ({ ' ': 0, [name]: 1 }));

describe('parseJson', () => {
  it.each(PAIRS)('does not return the name %j for %j', (...names) => {
    const objects = objectsOf(names);
    for (const object of objects) expect(parseJson(JSON.stringify(object))).toEqual(object);
    expect(parseJson(JSON.stringify(objects).replaceAll('":', '" \n:'))).toEqual(objects);
  });

  it('returns random values as they were written', () => {
    const text = fc.string({ unit: fc.constantFrom('\\', '"', '\n', 'n', ':', '{', ']', '1'), maxLength: 3 });
    const values = fc.dictionary(text, fc.oneof(text, fc.dictionary(text, text), fc.jsonValue()));
    fc.assert(
      fc.property(values, fc.nat(1), (value, indent) => {
        expect(JSON.stringify(parseJson(JSON.stringify(value, undefined, indent)))).toBe(JSON.stringify(value));
      }),
    );
  });

  it('treats __proto__, repeated names and numbers as JSON.parse does', () => {
    const parsed = parseJson('{"a":1,"\\u005f_proto__":{"b":2},"\\u0061":[-0,1E+2,1e999,null]}') as object;
    expect(Object.getPrototypeOf(parsed)).toBe(Object.prototype);
    expect(Object.entries(parsed)).toEqual([
      ['a', [-0, 100, Infinity, null]],
      ['__proto__', { b: 2 }],
    ]);
  });

  it.each(['', '{"\\n":1,}', '{"\\x":1}', '{"\\n" 1}', '"\\'])('throws a SyntaxError for %j', (text) => {
    expect(() => parseJson(text)).toThrow(SyntaxError);
  });

  it('reads long strings of escapes, and any depth', () => {
    const long = '\\"'.repeat(1e6);
    expect((parseJson(JSON.stringify({ a: long, '\n': long })) as Record<string, string>)['\n'] === long).toBe(true);
    expect(Object.keys(parseJson(`{"\\n":${'['.repeat(1e5)}${']'.repeat(1e5)}}`) as object)).toEqual(['\n']);
  });
});

it.each([json, avro])('the codec $name keeps such names, in plain data and in maps', (bytes) => {
  for (const codec of [t.unknown, t.record(t.string, t.number)]) {
    const coder = valueCoder(t.type({ v: codec }), bytes);
    for (const names of PAIRS)
      for (const v of names.map((name) => ({ ' ': 0, [name]: 1 })))
        expect(coder.decode(coder.encode({ v }))).toEqual({ v });
  }
});

import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { avro } from '../../../../src/codecs/avro/avro-codec.js';
import { json } from '../../../../src/codecs/json/json-codec.js';
import { valueCoder } from '../../../../src/codecs/schema/value-coder.js';

const Inner = t.strict({ note: t.union([t.string, t.undefined]) });
const Branch = t.strict({ kind: t.literal('a'), list: t.array(Inner), one: t.union([t.null, Inner]) });
const Input = t.union([t.strict({ kind: t.literal('b') }), Branch]);

it.each([json, avro])('a branch of a union is found without its nested fields that are undefined ($name)', (codec) => {
  const coder = valueCoder(Input, codec);
  const bytes = coder.encode({ kind: 'a', list: [{ note: undefined }], one: { note: undefined } });
  expect(coder.decode(bytes)).toStrictEqual({ kind: 'a', list: [{}], one: {} });
  expect(() => coder.encode({ kind: 'a', list: [{ note: 1 }], one: null } as never)).toThrow('expected');
});

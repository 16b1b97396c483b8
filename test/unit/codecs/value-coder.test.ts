import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { avro } from '../../../src/entries/avro.js';
import { json, valueCoder, type Schema } from '../../../src/entries/index.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';

describe.each([json, avro])('valueCoder with $name', (bytes) => {
  it.each<readonly [string, Schema]>([
    ['t.void', t.void],
    ['a union of io-ts', t.union([t.string, t.undefined])],
    ['z.undefined()', z.undefined()],
    ['an optional schema', z.string().optional()],
  ])('refuses undefined, which it could not decode, for %s', (_, schema) => {
    expect(errorOf(() => valueCoder(schema as t.Any, bytes).encode(undefined))).toMatchObject({
      code: 'RowInvalid',
      message: expect.stringContaining('use null'),
    });
  });
});

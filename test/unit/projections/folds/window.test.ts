import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { count, window } from '../../../../src/entries/folds.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const Paid = t.strict({ cents: t.Int });
const valid = { name: 'w', of: { Paid }, every: 1000, measures: { n: count() } };

describe('window', () => {
  it.each<[string, string, object]>([
    ['no event', 'of', { of: {} }],
    ['every = 0', 'every', { every: 0 }],
    ['keep = -1', 'keep', { keep: -1 }],
    ['a measure named start', 'measures.start', { measures: { start: count() } }],
  ])('rejects %s', (_, path, invalid) => {
    const options = { ...valid, ...invalid } as unknown as Parameters<typeof window>[0];
    expect(errorOf(() => window(options))).toMatchObject({ code: 'DefinitionInvalid', path });
  });
});

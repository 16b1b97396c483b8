/** Compares the writer of updates, which copies the bytes of unchanged fields, with writing each row by itself. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { avro } from 'memoir/avro';

import { avscTypeOf } from '../../../../../src/codecs/avro/avsc-type.js';
import { ByteWriter } from '../../../../../src/codecs/bytes/byte-writer.js';
import { ValueError } from '../../../../../src/codecs/bytes/value-error.js';
import { updateWriters } from '../../../../../src/codecs/schema/update-writers.js';
import type { RecordShape, Shape } from '../../../../../src/codecs/shapes/shape.js';
import { fromPairs, NAMES, texts } from '../../../../support/codecs/random-codecs.js';
import { runs } from '../../../../support/setup/runs.js';

interface Kind {
  readonly shape: Shape;
  readonly values: fc.Arbitrary<unknown>;
}

const LIMITS = [63, 64, 2 ** 30, 2 ** 31 - 1, 2 ** 31, 2 ** 52 - 1, 2 ** 52, Number.MAX_SAFE_INTEGER];
const ints = fc.oneof(fc.integer(), fc.constantFrom(0, ...LIMITS, ...LIMITS.map((limit) => -limit)));
const strings = fc.oneof(
  texts,
  fc.tuple(fc.constantFrom('a', 'ü'), fc.constantFrom(62, 63, 64, 1100)).map(([unit, count]) => unit.repeat(count)),
);

/** Kinds that the generated code writes itself. */
const GENERATED: readonly Kind[] = [
  { shape: { kind: 'string' }, values: strings },
  { shape: { kind: 'int' }, values: ints },
  { shape: { kind: 'number' }, values: fc.constantFrom(0, -0, 0.5, Number.NaN) },
  { shape: { kind: 'boolean' }, values: fc.boolean() },
  { shape: { kind: 'date' }, values: fc.date({ noInvalidDate: true }) },
  { shape: { kind: 'list', item: { kind: 'string' } }, values: fc.array(strings, { maxLength: 2 }) },
];

/** Kinds that are left to avsc. Some of the bigints are too large to be encoded. */
const OTHERS: readonly Kind[] = [
  { shape: { kind: 'bigint' }, values: fc.constantFrom(0n, -1n, 2n ** 62n, 2n ** 64n) },
  { shape: { kind: 'bytes' }, values: fc.uint8Array({ maxLength: 200, size: 'max' }) },
  { shape: { kind: 'map', item: { kind: 'int' } }, values: fc.record({ a: ints }, { noNullPrototype: true }) },
];

const nullable = ({ shape, values }: Kind): Kind => ({
  shape: { kind: 'union', branches: [{ kind: 'null' }, shape] },
  values: fc.option(values, { freq: 3 }),
});

const kinds = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(...GENERATED) },
  { weight: 2, arbitrary: fc.constantFrom(...GENERATED.map(nullable)) },
  { weight: 1, arbitrary: fc.constantFrom(...OTHERS, ...OTHERS.map(nullable)) },
);

/** A field with its values before and after an update. Half of the fields are unchanged. */
const fields = fc.tuple(kinds, fc.nat(3)).chain(([{ shape, values }, way]) => {
  const optional = way === 0;
  const value = optional ? fc.option(values, { nil: undefined, freq: 3 }) : values;
  return fc
    .tuple(value, value, fc.boolean())
    .map(([before, other, isChanged]) => ({ shape, optional, before, after: isChanged ? other : before }));
});

const updates = fc.array(fields, { minLength: 1, maxLength: 12 }).map((all) => {
  const named = all.map((field, i) => ({ ...field, name: NAMES[i] ?? `field${i}` }));
  const rowOf = (side: 'before' | 'after'): object =>
    fromPairs(named.filter((field) => field[side] !== undefined).map((field) => [field.name, field[side]]));
  const shape: RecordShape = {
    kind: 'record',
    name: 'Row',
    fields: named.map(({ name, shape: own, optional }) => ({ name, shape: own, optional })),
  };
  return { shape, before: rowOf('before'), after: rowOf('after') };
});

/** What is written after `start` other bytes into a buffer that has to grow, or the error. */
function outcomeOf(start: number, write: (to: ByteWriter) => void): Uint8Array | object {
  const to = new ByteWriter(1);
  to.fixed(new Uint8Array(start).fill(7));
  try {
    write(to);
    return to.since(0);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return { code: error.code, message: error.message, path: error.path };
  }
}

it('an update has the bytes, or the error, of its two rows written by themselves', async () => {
  const property = fc.property(updates, fc.nat(1000), ({ shape, before, after }, start) => {
    const { write } = avro.coder(shape, 'tests');
    const plain = outcomeOf(start, (to) => {
      write(before, to);
      to.long(1);
      write(after, to);
    });
    expect(outcomeOf(start, (to) => updateWriters.get(write)!(before, after, to))).toEqual(plain);
    if (!(plain instanceof Uint8Array)) return;
    const { type } = avscTypeOf(shape, 'tests');
    expect(plain.subarray(start)).toEqual(Uint8Array.of(...type.toBuffer(before), 2, ...type.toBuffer(after)));
  });
  await fc.assert(property, { numRuns: runs(500) });
});

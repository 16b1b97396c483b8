/**
 * Compares code that is generated for a codec with what replaces it where code generation is forbidden. The same random
 * codec is created twice, because compiled functions are cached for each codec.
 */
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';

import { ByteReader } from '../../../../src/codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../../src/codecs/bytes/byte-writer.js';
import { ValueError } from '../../../../src/codecs/bytes/value-error.js';
import { json } from '../../../../src/codecs/json/json-codec.js';
import { shapeOf } from '../../../../src/codecs/shapes/shape-from-codec.js';
import type { Codec } from '../../../../src/codecs/values/codec.js';
import { equalPlain } from '../../../../src/codecs/values/equality.js';
import { sizeOf } from '../../../../src/codecs/values/plain-data.js';
import { rowSizer } from '../../../../src/codecs/values/row-sizer.js';
import { storedCopier } from '../../../../src/codecs/values/stored-copier.js';
import { TraversalLimits } from '../../../../src/codecs/values/traversal-limits.js';
import { normalizer, type Normalize } from '../../../../src/codecs/values/validate-and-copy.js';
import { MemoirError } from '../../../../src/platform/errors.js';
import { fromPairs, plain, rows } from '../../../support/codecs/random-codecs.js';
import { encodeRow } from '../../../support/codecs/row-codec-properties.js';
import { runs } from '../../../support/setup/runs.js';

/** Runs a function while `new Function` throws, as under a strict Content Security Policy. */
function withoutCodeGeneration<A>(run: () => A): A {
  vi.stubGlobal('Function', function refuse() {
    throw new EvalError('code generation is forbidden');
  });
  try {
    return run();
  } finally {
    vi.unstubAllGlobals();
  }
}

const ERRORS = [ValueError, MemoirError, EvalError];

/** What a function returns, or the error that it throws. */
function outcomeOf(run: () => unknown): unknown {
  try {
    return { value: run() };
  } catch (error) {
    if (!ERRORS.some((type) => error instanceof type)) throw error;
    const { code, message, path } = error as ValueError;
    return { code, message, path };
  }
}

type Row = Readonly<Record<string, unknown>>;
type Outcome = { readonly value?: Row };

/** A copy that lacks a field, or has another value in it. */
function changed(row: unknown, at: number, value: unknown): unknown {
  const pairs = Object.entries(row as object);
  if (pairs.length > 0) pairs[at % pairs.length]![1] = value;
  return fromPairs(pairs);
}

/** Creates the same random codec whenever it is called, with rows. Later samples of a seed are larger. */
async function sampleOf(seed: number): Promise<{ readonly codec: Codec; readonly given: readonly unknown[] }> {
  const { codec, values } = (await fc.sample(rows, { seed, numRuns: 8 })).at(-1)!;
  return { codec, given: await fc.sample(values, { seed, numRuns: 3 }) };
}

function decodeRow(codec: Codec, text: string): unknown {
  const to = new ByteWriter();
  to.string(text);
  return json.coder(shapeOf(codec), 'tests').read(new ByteReader(to.since(0)));
}

/** Also compares the order of fields. */
function expectEqual(a: Outcome, b: Outcome): void {
  if (!equalPlain(a, b)) expect(a).toEqual(b);
  expect(Object.keys(a.value ?? {})).toEqual(Object.keys(b.value ?? {}));
}

/** Expects the same values under the same keys, in the same order, and no shared object. */
function expectCopy(copy: unknown, value: unknown): void {
  if (typeof value !== 'object' || value === null) return expect(copy).toBe(value);
  expect(copy === value).toBe(false);
  expect(equalPlain(copy, value)).toBe(true);
  expect(Object.keys(copy as Row)).toEqual(Object.keys(value));
  for (const [name, item] of Object.entries(value)) expectCopy((copy as Row)[name], item);
}

it('generated code returns the same rows, copies, errors, sizes and bytes as the code without generation', async () => {
  const values = fc.oneof(plain, fc.constant(undefined));
  await fc.assert(
    fc.property(fc.integer(), fc.nat(), values, async (seed, at, value) => {
      const [{ codec, given }, { codec: twin }] = [await sampleOf(seed), await sampleOf(seed)];
      const generated = normalizer(codec);
      const looping = withoutCodeGeneration(() => normalizer(twin));
      const normal = (normalize: Normalize, row: unknown, base?: Row) =>
        outcomeOf(() => normalize(row, new TraversalLimits('RowInvalid'), base)) as Outcome;
      for (const row of given) {
        const { value: base } = normal(generated, row);
        for (const input of [row, changed(row, at, value), { ...(row as Row), more: 1 }])
          expectEqual(normal(generated, input, base), normal(looping, input, base));
        if (base === undefined) continue;
        const encode = (of: Codec) => outcomeOf(() => encodeRow(json, shapeOf(of), base)) as { value?: Uint8Array };
        const { value: bytes } = encode(codec);
        expect(withoutCodeGeneration(() => encode(twin)).value).toEqual(bytes);
        if (bytes === undefined) continue;
        expect(rowSizer(shapeOf(codec))(base)).toBe(sizeOf(base));
        expectCopy(storedCopier(shapeOf(codec))(base), base);
        const written = JSON.parse(new ByteReader(bytes).string()) as Row;
        for (const parsed of [written, changed(written, at, undefined), { ...written, more: 1 }]) {
          const decode = (of: Codec) => outcomeOf(() => decodeRow(of, JSON.stringify(parsed))) as Outcome;
          expectEqual(
            decode(codec),
            withoutCodeGeneration(() => decode(twin)),
          );
        }
      }
    }),
    { numRuns: runs(200) },
  );
});

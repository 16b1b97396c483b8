// Random Zod schemas, each with values that it mostly accepts. The same seed gives the same schema.
import type * as zod from 'zod';

import type { TestRandom } from '../random/test-random.js';

export type Zod = typeof zod;

export interface Sample {
  readonly schema: zod.ZodType;
  readonly draw: () => unknown;
}

class Day extends Date {}

const UUID = '123e4567-e89b-42d3-a456-426614174000';
const TEXTS = ['', 'a', 'ab', 'abc', ' ab', 'abcd', '😀', '😀😀', '😀😀😀', '"); throw 1; ("'];
const NUMBERS = [0, -0, 1, 5, -1, 64, 0.5, 2 ** 31, -(2 ** 31), 2 ** 53 - 1, 2 ** 53];
const DATES = [new Date(0), new Date(1e12), new Day(7)];
const OTHERS = [null, undefined, true, 1n, NaN, Infinity, '\ud800', new Date(NaN), Object.create(Date.prototype)];
const OBJECTS = [{}, [], [undefined], { a: 1 }, Object('a'), new Map(), Uint8Array.of(1)];
const ANYTHING: readonly unknown[] = [...TEXTS, ...NUMBERS, ...DATES, ...OTHERS, ...OBJECTS];
const NAMES = ['a', 'b', 'c', 'd', '7', 'item', 'a b', '"]; throw 1; //', '${x}\\\n'];
const INHERITED_NAMES = ['__proto__', 'constructor', 'toString'];

type Scalar = readonly [schema: zod.ZodType, values: readonly unknown[]];

/** Creating schemas takes longer than using them, so all samples share these. */
const supportedByRelease = new Map<Zod, readonly Scalar[]>();

function supportedScalars(z: Zod): readonly Scalar[] {
  return [
    [z.string(), TEXTS],
    [z.string().max(3), TEXTS],
    [z.string().min(2), TEXTS],
    [z.string().length(2), ['ab', '😀', '😀😀']],
    [z.string().regex(/^a/g).endsWith('b'), ['ab', 'aab', 'abc']],
    [z.email(), ['a@b.co', 'c@d.org', 'a@']],
    [z.string().check(z.uuid()), [UUID, UUID, 'x']],
    [z.url(), ['https://a.example/', ' https://a.example/', 'https://a.example']],
    [z.iso.date(), ['2026-02-28', '2026-02-30']],
    [z.coerce.string(), [...TEXTS, 5]],
    [z.number(), NUMBERS],
    [z.int(), NUMBERS],
    [z.int32(), NUMBERS],
    [z.number().int().gte(0).lt(64), [0, -0, 1, 63, 64]],
    [z.number().gt(0).lte(5), [0, 0.5, 1, 5]],
    [z.number().multipleOf(5), [0, 5, 10, 6]],
    [z.coerce.number(), [1, 2, '3']],
    [z.bigint().max(5n), [1n, 5n, 6n]],
    [z.uint64(), [0n, 1n, -1n]],
    [z.boolean(), [true, false]],
    [z.date(), DATES],
    [z.coerce.date().min(new Date(7)), [...DATES, '2026-01-01']],
    [z.enum([...TEXTS, '__proto__']), [...TEXTS, '__proto__']],
    [z.enum({ none: 0, one: 1 }), [0, -0, 1]],
    [z.literal(['a', true, null]), ['a', true, null]],
    [z.unknown(), ANYTHING],
    [z.union([z.int(), z.string().max(1), z.null()]), [1, -0, 'a', '😀', null]],
  ];
}

export class RandomZodSchemas {
  /** The calls of the schemas' refinements, transforms and fallbacks. */
  calls = 0;
  readonly #z: Zod;
  readonly #random: TestRandom;
  readonly #supported: readonly Scalar[];
  /** The defaults computed for the current row. */
  #defaults = 0;

  constructor(z: Zod, random: TestRandom) {
    this.#z = z;
    this.#random = random;
    this.#supported = supportedByRelease.get(z) ?? supportedScalars(z);
    supportedByRelease.set(z, this.#supported);
  }

  /** The schema of a table with the primary key `id`. */
  row(): Sample {
    const id = { schema: this.#z.int(), draw: () => this.#random.below(3) };
    const { schema, draw } = this.#random.bool(0.1) ? this.#taggedUnion(1, { id }) : this.#object(2, { id });
    const drawRow = (): unknown => {
      this.#defaults = 0;
      return draw();
    };
    return { schema, draw: drawRow };
  }

  #field(depth: number): Sample {
    const random = this.#random;
    let sample = depth > 0 && random.bool(0.3) ? this.#container(depth - 1) : this.#scalar();
    while (random.bool(0.35)) sample = this.#wrapped(sample);
    const { schema, draw } = sample;
    return { schema, draw: () => (random.bool(0.03) ? random.pick(ANYTHING) : draw()) };
  }

  #scalar(): Sample {
    const [schema, values] = this.#random.pick(this.#random.bool(0.06) ? this.#unsupported() : this.#supported);
    return { schema, draw: () => this.#random.pick(values) };
  }

  /** Schemas that are not compiled. */
  #unsupported(): readonly Scalar[] {
    const z = this.#z;
    return [
      [z.string().trim(), TEXTS],
      [z.string().refine((text) => this.#count(text !== 'ab')), TEXTS],
      [z.stringFormat('short', (text) => this.#count(text.length < 3)), TEXTS],
      [z.string().transform((text) => this.#count(text.toUpperCase())), TEXTS],
      [z.union([z.coerce.string(), z.number()]), [1, 'a']],
      [z.union([z.url(), z.string()]), [' https://a.example/', 'a']],
      [z.tuple([z.int()]), [[1]]],
      // Zod 4.0.0 has no `xor`.
      [Object.hasOwn(z, 'xor') ? z.xor([z.int(), z.number()]) : z.nan(), [1, 0.5]],
    ];
  }

  #wrapped({ schema, draw }: Sample): Sample {
    const z = this.#z;
    const random = this.#random;
    const fixed = draw();
    const wrappers: [() => zod.ZodType, unknown][] = [
      [() => schema.optional(), undefined],
      [() => schema.optional(), undefined],
      [() => schema.nullable(), null],
      [() => schema.default(fixed), undefined],
      // Rows differ if this runs more often on one side.
      [() => z.int().default(() => ++this.#defaults), undefined],
      [() => schema.prefault(fixed), undefined],
      [() => schema.catch(() => this.#count(fixed)), undefined],
      [() => schema.nonoptional(), undefined],
      [() => schema.readonly(), fixed],
      [() => (Object.hasOwn(z, 'exactOptional') ? z.exactOptional(schema) : schema), undefined],
    ];
    const [wrap, special] = random.pick(wrappers);
    return { schema: wrap(), draw: () => (random.bool(0.4) ? special : draw()) };
  }

  #container(depth: number): Sample {
    const z = this.#z;
    const random = this.#random;
    const kind = random.pick(['object', 'object', 'array', 'array', 'record', 'union']);
    if (kind === 'object') return this.#object(depth, {});
    if (kind === 'union') return this.#taggedUnion(depth, {});
    const { schema, draw } = this.#field(depth);
    const items = (): unknown[] => Array.from({ length: random.below(4) }, draw);
    if (kind === 'array') return { schema: random.pick([z.array(schema), z.array(schema).min(1).max(2)]), draw: items };
    return {
      schema: z.record(z.string().max(9), schema),
      draw: () => this.#disguised(Object.fromEntries(items().map((item) => [this.#name(), item]))),
    };
  }

  #object(depth: number, given: Readonly<Record<string, Sample>>): Sample {
    const z = this.#z;
    const random = this.#random;
    const added = Array.from({ length: random.between(1, 4) }, () => [this.#name(), this.#field(depth)] as const);
    // A table needs known fields, and refuses one that is called `__proto__`.
    const isRow = 'id' in given;
    const allowed = added.filter(([name]) => !isRow || name !== '__proto__');
    const fields = Object.entries({ ...Object.fromEntries(allowed), ...given });
    const shape = Object.fromEntries(fields.map(([name, { schema }]) => [name, schema]));
    const isLoose = !isRow && random.bool(0.04);
    const plain = isLoose ? z.looseObject(shape) : random.pick([z.object, z.strictObject])(shape);
    const draw = (): unknown => {
      const pairs = fields.map(([name, field]) => [name, field.draw()] as const);
      const present = pairs.filter(([, value]) => value !== undefined || random.bool(0.3));
      return this.#disguised(Object.fromEntries(random.bool(0.2) ? present.toReversed() : present));
    };
    return { schema: random.bool(0.04) ? plain.refine(() => this.#count(true)) : plain, draw };
  }

  #taggedUnion(depth: number, given: Readonly<Record<string, Sample>>): Sample {
    const members = ['x', 'y'].map((tag) =>
      this.#object(depth, { ...given, kind: { schema: this.#z.literal(tag), draw: () => tag } }),
    );
    const schema = this.#z.discriminatedUnion('kind', members.map((member) => member.schema) as never);
    return { schema, draw: () => this.#random.pick(members).draw() };
  }

  #name(): string {
    return this.#random.pick(this.#random.bool(0.02) ? INHERITED_NAMES : NAMES);
  }

  /** Sometimes gives an object an unusual property or prototype. */
  #disguised(object: Record<string, unknown>): unknown {
    const [name = 'a'] = Object.keys(object);
    const value = object[name];
    const disguises: (() => unknown)[] = [
      () => ({ ...object, extra: 1 }),
      () => ({ ...object, extra: undefined }),
      () => ({ ...object, [Symbol('s')]: 1 }),
      () => Object.defineProperty(object, name, { value, enumerable: false }),
      () => Object.defineProperty({ ...object, extra: 1 }, name, { value, enumerable: false }),
      () => Object.defineProperty(object, name, { get: () => value }),
      () => Object.assign(Object.create(null), object),
      () => Object.assign(new Map(), object),
    ];
    return this.#random.bool(0.1) ? this.#random.pick(disguises)() : object;
  }

  #count<A>(result: A): A {
    this.calls++;
    return result;
  }
}

import { randomUUID } from 'node:crypto';

import { type } from 'arktype';
import * as v from 'valibot';
import { expect, it } from 'vitest';
import * as z from 'zod';
import * as mini from 'zod/mini';

import { declaredValues } from '../../../../src/codecs/standard-schema/declared-values.js';
import type { StandardSchema } from '../../../../src/codecs/standard-schema/standard-schema.js';

function tree(n: number): z.ZodType {
  const Tree: z.ZodType = z.lazy(() => z.object({ children: z.array(Tree), size: z.number().max(n) }));
  return Tree;
}
const endless = (n: number): z.ZodType => z.lazy(() => z.object({ next: endless(n), size: z.number().max(n) }));
const short = z.string().max(3);

it.each<readonly [string, (n: number) => StandardSchema]>([
  ['a bound', (n) => z.object({ a: z.number().max(n) })],
  ['an open bound', (n) => (n === 1 ? z.number().lt(5) : z.number().lte(5))],
  ['a bigint', (n) => z.bigint().min(BigInt(n))],
  ['a Date', (n) => z.date().min(new Date(n))],
  ['a nested length', (n) => z.record(z.string(), z.array(z.string().min(n).nullable()))],
  ['a pattern', (n) => z.string().regex(new RegExp(`a{${n}}`))],
  ['a format', (n) => (n === 1 ? z.email() : z.url())],
  ['a default', (n) => z.object({ a: z.array(z.number()).default([n]) })],
  ['strictness', (n) => (n === 1 ? z.object({}) : z.strictObject({}))],
  ['the use of a shared schema', (n) => z.object({ a: short, b: n === 1 ? short : z.string() })],
  ['a recursive schema', tree],
  ['an endless schema', endless],
  ['a check of a lazy schema', (n) => z.lazy(() => z.string()).check(z.maxLength(n))],
  ['a bound of Zod Mini', (n) => mini.object({ a: mini.number().check(mini.lte(n)) })],
  ['a bound of Valibot', (n) => v.record(v.string(), v.pipe(v.number(), v.maxValue(n)))],
  ['an action of Valibot', (n) => v.pipe(v.number(), n === 1 ? v.maxValue(5) : v.minValue(5))],
  ['a default of Valibot', (n) => v.object({ a: v.optional(v.number(), n) })],
  ['a bound of ArkType', (n) => type({ a: type.number.atMost(n) })],
  ['a default of ArkType', (n) => type({ a: ['number', '=', n] })],
])('describes %s', (_, schemaOf) => {
  expect(declaredValues(schemaOf(1))).toBe(declaredValues(schemaOf(1)));
  expect(declaredValues(schemaOf(1))).not.toBe(declaredValues(schemaOf(2)));
});

it.each<readonly [string, (n: number) => StandardSchema]>([
  ['messages', (n) => z.string().max(3, `message ${n}`).describe(`text ${n}`)],
  ['messages of Valibot', (n) => v.pipe(v.string(), v.maxLength(3, `message ${n}`), v.description(`text ${n}`))],
  ['source text', (n) => z.string().refine(n === 1 ? (text) => text !== '' : (text) => text.length > 0)],
  ['a default from the clock', (n) => z.number().default(() => Date.now() + n)],
  ['a random default', () => z.string().default(randomUUID)],
])('leaves out %s', (_, schemaOf) => {
  expect(declaredValues(schemaOf(1))).toBe(declaredValues(schemaOf(2)));
});

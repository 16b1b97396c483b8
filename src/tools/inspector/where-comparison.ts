// Converts the comparisons of `parseWhere` to conditions of `memoir/query`. Literals are untyped: each is parsed as
// every type that it could be, and the type of the row's value selects the one to compare with.
import { Buffer } from 'node:buffer';

import { MemoirError } from '../../core/facade.js';
import { compileCondition, compilePath, typeOf, type Condition, type Path } from '../../query/facade.js';

export const OPERATORS = ['=', '!=', '<', '<=', '>', '>=', 'contains'] as const;
export type Operator = (typeof OPERATORS)[number];

const RANGES = { '<': 'lt', '<=': 'lte', '>': 'gt', '>=': 'gte' } as const;

const BY_UTF16: Readonly<Record<keyof typeof RANGES, (a: string, b: string) => boolean>> = {
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
};

/** The value in a comparison. */
export interface Given {
  readonly text: string;
  /** True for the word `null` without quotes. */
  readonly isNull: boolean;
  /** The field that it is compared with. */
  readonly field: string;
  /** The text as a time; NaN if it is none. */
  readonly time: number;
  /** For a day, its last millisecond; otherwise `time`. */
  readonly lastTime: number;
}

/** A condition on the field that a name means: the one with that name, or else one within an object or a list. */
export function onField(name: string, conditionAt: (path: Path) => Condition): Condition {
  const path = name.split('.');
  if (path.length === 1) return conditionAt(path);
  const isMissing: Condition = { kind: 'in', path: [name], values: [undefined] };
  // Query paths cannot index into lists, so paths such as `tags.0` and `tags.length` are resolved here.
  const mayEnterList = path.some((part) => /^(\d+|length)$/.test(part));
  const nested = mayEnterList ? onValue((row) => path.reduce(propertyOf, row), conditionAt([])) : conditionAt(path);
  return anyOf(allOf({ kind: 'not', of: isMissing }, conditionAt([name])), allOf(isMissing, nested));
}

/** Builds a comparison. It throws `OptionInvalid` if the literal cannot be parsed as the type of a row's value. */
export function comparison(path: Path, operator: Operator, given: Given): Condition {
  if (operator === '!=') return { kind: 'not', of: comparison(path, '=', given) };
  const read = compilePath(path);
  const refuseOtherTypes = (row: unknown): boolean => {
    const value = read(row) ?? '';
    if (typeof value === 'string' || Array.isArray(value)) return false;
    throw new MemoirError('OptionInvalid', `contains needs a text or a list, and ${given.field} has other values`);
  };
  if (operator === 'contains')
    return anyOf(
      { kind: 'contains', path, value: given.text },
      { kind: 'some', path, where: comparison([], '=', given) },
      { kind: 'custom', test: refuseOtherTypes },
    );
  const readings = readingsOf(given.text, operator === '<=' || operator === '>' ? given.lastTime : given.time);
  const typed: Condition[] =
    operator === '='
      ? [
          { kind: 'in', path, values: [given.text, ...readings, ...(given.isNull ? [null] : [])] },
          ...withinDay(path, given),
        ]
      : [
          textComparison(path, operator, given.text),
          ...readings.map((value) => ({ kind: RANGES[operator], path, value })),
        ];
  const types = new Set(['missing', 'null', 'string', ...readings.map(typeOf)]);
  const holdsForText = compileCondition(textComparison([], operator, given.text));
  const testOtherTypes = (row: unknown): boolean => {
    const value = read(row);
    if (types.has(typeOf(value))) return false;
    if (value instanceof Uint8Array) return holdsForText(Buffer.from(value).toString('base64url'));
    throw incomparable(value, given);
  };
  return anyOf(...typed, { kind: 'custom', test: testOtherTypes });
}

function withinDay(path: Path, { time, lastTime }: Given): readonly Condition[] {
  const from: Condition = { kind: 'gte', path, value: new Date(time) };
  return lastTime > time ? [allOf(from, { kind: 'lte', path, value: new Date(lastTime) })] : [];
}

/** The values besides a string that the text can stand for. */
function readingsOf(text: string, time: number): readonly (number | bigint | boolean | Date)[] {
  return [
    ...(text.trim() === '' || Number.isNaN(Number(text)) ? [] : [Number(text)]),
    ...(/^-?\d+n?$/.test(text) ? [BigInt(text.replace('n', ''))] : []),
    ...(text === 'true' || text === 'false' ? [text === 'true'] : []),
    ...(Number.isNaN(time) ? [] : [new Date(time)]),
  ];
}

function textComparison(path: Path, operator: '=' | keyof typeof RANGES, text: string): Condition {
  if (operator === '=') return { kind: 'in', path, values: [text] };
  if (!/[\ud800-\uffff]/.test(text)) return { kind: RANGES[operator], path, value: text };
  // This grammar orders text by UTF-16 unit, and queries by code point. The two differ only from U+D800 on.
  const test = (value: unknown): boolean => typeof value === 'string' && BY_UTF16[operator](value, text);
  return onValue(compilePath(path), { kind: 'custom', test });
}

function onValue(read: (row: unknown) => unknown, condition: Condition): Condition {
  const holds = compileCondition(condition);
  return { kind: 'custom', test: (row) => holds(read(row)) };
}

function propertyOf(value: unknown, name: string): unknown {
  const hasIt = typeof value === 'object' && value !== null && Object.hasOwn(value, name);
  return hasIt ? (value as Readonly<Record<string, unknown>>)[name] : undefined;
}

function incomparable(value: unknown, { field, text }: Given): MemoirError {
  const scalar = value as number | bigint | boolean | Date;
  const example = typeOf(value) === 'object' ? 'lists or objects' : scalar.valueOf();
  const message = `${field} has values such as ${String(example)}, which ${text} cannot be compared with`;
  const word = text.toLowerCase();
  const advice = word === 'null' || word === 'missing' ? `; write "${field} is ${word}" or "is not ${word}"` : '';
  return new MemoirError('OptionInvalid', message + advice);
}

function anyOf(...of: readonly Condition[]): Condition {
  return { kind: 'or', of };
}

function allOf(...of: readonly Condition[]): Condition {
  return { kind: 'and', of };
}

import { describe, expect, it } from 'vitest';

import type { ValueError } from '../../../../src/codecs/bytes/value-error.js';
import { refuseHiddenData } from '../../../../src/codecs/values/hidden-data.js';

/** The path of what is refused; undefined if nothing is. */
function pathOf(value: unknown): string | undefined {
  try {
    refuseHiddenData(value, 'RowInvalid');
    return undefined;
  } catch (error) {
    return (error as ValueError).path.join('.');
  }
}

const never = () => expect.unreachable('an accessor was called');
const withGetter = <A extends object>(target: A, name: string | number) =>
  Object.defineProperty(target, name, { get: never });

describe('hidden data', () => {
  it.each([
    ['a getter that is not enumerable', withGetter({ a: 1 }, 'b'), 'b'],
    ['a setter without a getter', Object.defineProperty({}, 'a', { set: never, enumerable: true }), 'a'],
    ['a getter as an element', { list: withGetter([1, 2], 1) }, 'list.1'],
    ['a setter as an element', { list: Object.defineProperty([1, 2], 1, { set: never }) }, 'list.1'],
    ['a getter as a named property of an array', { list: withGetter([1, 2], 'sum') }, 'list.sum'],
    ['such a getter beside a hole', withGetter(Object.assign([], { 1: 2 }), 'sum'), 'sum'],
    ['a getter after an undefined element', [undefined, withGetter({}, 'a')], '1.a'],
    ['a getter at the end of a huge sparse array', withGetter([], 2 ** 32 - 2), String(2 ** 32 - 2)],
    ['a symbol of an array', { list: Object.assign([1], { [Symbol('s')]: 1 }) }, 'list.Symbol(s)'],
    ['a getter after many objects', [...Array.from({ length: 100 }, () => ({})), withGetter({}, 'a')], '100.a'],
  ])('includes %s', (_, value, path) => {
    expect(pathOf(value)).toBe(path);
  });

  it('is not searched in Dates, bytes and instances of classes', () => {
    expect(pathOf([new Date(0), new Uint8Array(1), withGetter(new Map(), 'a'), null])).toBeUndefined();
  });

  it('is searched only once in shared objects, and the search terminates on cycles', () => {
    let shared: unknown[] = [];
    for (let depth = 0; depth < 100; depth++) shared = [shared, shared];
    const cycle: Record<string, unknown> = { shared };
    cycle['self'] = cycle;
    expect(pathOf(cycle)).toBeUndefined();
  });
});

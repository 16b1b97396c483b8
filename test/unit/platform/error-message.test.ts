import { describe, expect, it } from 'vitest';

import { MemoirError, messageOf } from '../../../src/entries/index.js';

const errors = (...messages: string[]) => messages.map((message) => new Error(message));

describe('messageOf', () => {
  it.each([
    ['an error', new Error('no'), 'no'],
    ['an AggregateError without a message', new AggregateError(errors('a', 'b', 'a')), 'a; b'],
    ['an AggregateError with a message', new AggregateError(errors('refused'), 'all failed'), 'all failed: refused'],
    ['many errors', new AggregateError(errors(...'abcdef')), 'a; b; c; d; and 2 more'],
    ['a cause', new TypeError('fetch failed', { cause: new Error('refused') }), 'fetch failed: refused'],
    ['a cause that the message has', new Error('send: refused', { cause: new Error('refused') }), 'send: refused'],
    ['a MemoirError', new MemoirError('Aborted', 'no', { cause: new Error('why') }), 'no'],
    ['an error with only a code', Object.assign(new AggregateError([]), { code: 'ETIMEDOUT' }), 'ETIMEDOUT'],
    ['an error with only a name', new RangeError(), 'RangeError'],
    ['an error of another realm', { name: 'Error', message: 'no' }, 'no'],
    ['an object', { status: 503 }, '{ status: 503 }'],
    ['a text', 'no', 'no'],
    ['an empty text', '', '""'],
    ['null', null, 'null'],
  ])('describes %s', (_, thrown, text) => {
    expect(messageOf(thrown)).toBe(text);
  });

  it('ends on an error that is its own cause', () => {
    const error = new Error('no');
    error.cause = error;
    expect(messageOf(error)).toBe('no');
  });

  it('does not throw for a value that cannot be read', () => {
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    expect(messageOf(proxy)).toBe('a value that cannot be converted to text');
  });
});

import { expect, it } from 'vitest';

import { MessageType } from '../../../../src/storage/etcd/message-type.js';

interface Person {
  readonly name?: string | Uint8Array;
  readonly age?: number;
  readonly isTall?: boolean | number;
  readonly friends?: readonly Person[];
}

const fields = { name: 1, age: 2, isTall: 100 } as const;
const friend = new MessageType<Person>({ ...fields, friends: 4 });
const person = new MessageType<Person>({ ...fields, friends: [3, friend, 'list'] });

const bytes = (hex: string) => Uint8Array.from(Buffer.from(hex, 'hex'));

// The first one is from https://protobuf.dev/programming-guides/encoding/.
it.each([
  [{ age: 150 }, '109601'],
  [{ name: 'testing' }, '0a0774657374696e67'],
  [{ age: 2 ** 53 - 1, isTall: true }, '10ffffffffffffff0fa00601'],
  [{ friends: [{ age: 1 }, {}] }, '1a0210011a00'],
])('encodes %o', (message, hex) => {
  expect(person.encode(message).toString('hex')).toBe(hex);
  expect(person.encode(person.decode(bytes(hex))).toString('hex')).toBe(hex);
});

it('skips fields that it does not know', () => {
  expect(person.decode(bytes(`2801${'31'.padEnd(18, '0')}3a0161${'45'.padEnd(10, '0')}1005`))).toEqual({ age: 5 });
});

it.each(['0a05', '10', '1080', '0b'])('refuses the damaged message %s', (hex) => {
  expect(() => person.decode(bytes(hex))).toThrow(expect.objectContaining({ code: 'Damaged' }));
});

import { expect, it } from 'vitest';

import { checkPostgresOptions } from '../../../../src/storage/postgres/postgres-options.js';

const connectionString = 'postgres://app:secret@127.0.0.1/app';

it.each([
  ['connectionString', { connectionString: undefined }],
  ['connectionString', { pool: { totalCount: 0, connect: () => Promise.resolve() } }],
  ['connectionString', { connectionString: 'host=127.0.0.1 password=secret' }],
  ['pool', { connectionString: undefined, pool: { password: 'secret', connect: () => Promise.resolve() } }],
  ['name', { name: '' }],
  ['name', { name: 'a\0b' }],
  ['name', { name: '\uD800' }],
  ['name', { name: 'x'.repeat(201) }],
  ['schema', { schema: 'ä'.repeat(32) }],
  ['rebuildBytesMax', { rebuildBytesMax: 2 ** 23 - 1 }],
  ['rebuildBytesMax', { rebuildBytesMax: 2 ** 28 + 1 }],
  ['rebuildBytesMax', { rebuildBytesMax: '100000000' }],
])('refuses a wrong %s without showing the password (%#)', (path, options) => {
  const check = () => checkPostgresOptions({ connectionString, name: 'log', ...options } as never);
  const message = expect.not.stringContaining('secret');
  expect(check).toThrow(expect.objectContaining({ code: 'OptionInvalid', path, message }));
});

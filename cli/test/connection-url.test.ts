import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { publicUrl, resemblesAddress, withoutPasswords } from '../src/postgres/connection-url.js';
import { memoir } from './support/memoir.js';
import { writeTasks } from './support/task-store.js';

it.each([
  ['postgres://app:secret@db:5433/shop?sslmode=require', 'postgres://app@db:5433/shop'],
  ['postgresql://app:se@c:ret@[::1]/shop', 'postgresql://app@[::1]/shop'],
  ['postgres:///shop?password=secret', 'postgres:///shop'],
  ['postgres://', 'postgres://'],
])('shows %s as %s', (url, shown) => {
  expect(publicUrl(url)).toBe(shown);
});

it.each([
  'postgres://app:12/secret@db/shop',
  'postgres://app:12?secret@db/shop',
  'postgres://app:a@secret#b@db/shop',
  'postgres://app:secret/shop',
  'postgres://db/shop&password=secret',
])('refuses %s, in which the password has no clear end', (url) => {
  expect(() => publicUrl(url)).toThrow(/^the URL is not valid(?!.*secret)/);
});

it.each([
  'mysql://app:secret@db/shop',
  'postgres:/app:secret@db/shop',
  'app:secret@db/shop',
  'jdbc:postgresql://db/shop?password=secret',
  'host=db password=secret',
])('does not repeat the password of %s, wherever it is given', async (address) => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  for (const args of [
    [address],
    ['info', address],
    ['info', dir, `--url=${address}`],
    ['rows', dir, address],
    ['plan', dir, '--definitions', address],
    ['undo', dir, address],
    ['backup', dir, address],
  ]) {
    const { code, out, err } = await memoir(...args);
    expect(code).toBe(2);
    expect(out + err).not.toContain('secret');
  }
});

it.each(['C:\\app\\@shop\\data', 'c:/app/@shop/data', 'C://app/data'])(
  'treats %s as a path, and prints it in full',
  (path) => {
    expect(resemblesAddress(path)).toBe(false);
    expect(withoutPasswords(`${path} does not exist`, ['info', path])).toBe(`${path} does not exist`);
  },
);

it('refuses --log for a folder', async () => {
  expect((await memoir('info', testFolder(), '--log', 'orders')).err).toContain('--log needs a URL');
});

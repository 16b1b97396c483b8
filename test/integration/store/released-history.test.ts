import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { events, tables } from '../../support/stores/ledger.js';
import { root } from '../../support/repository/repository.js';

// The folders have the first 150 batches of `fill` in support/stores/ledger.ts.

function copyOf(name: string) {
  const dir = testFolder();
  cpSync(join(root, 'test/compatibility/golden', name), dir, { recursive: true });
  const errors: unknown[] = [];
  const files = (kind: string) => readdirSync(dir).filter((file) => file.startsWith(kind));
  return {
    errors,
    files,
    contents: (kind: string) => files(kind).map((file) => readFileSync(join(dir, file), 'latin1')),
    open: (options = {}) =>
      openStore({ tables, events, log: fileLog({ dir }), onError: (error) => errors.push(error), ...options }),
  };
}

const tens = Array.from({ length: 15 }, (_, i) => 10 * (i + 1));

describe('a folder of 9f0e254', () => {
  it.each([
    ['with streams', 'streams', {}],
    ['without streams', 'rows', {}],
    ['with `retain`', 'rows', { retain: 'all' }],
  ])('retains all batches %s, gets a `memoir.keep` header, and is indexed', async (_, name, options) => {
    const folder = copyOf(`ledger-9f0e254/${name}`);
    expect(folder.contents('log').join()).not.toContain('memoir.keep');
    const store = await folder.open(options);
    expect(folder.contents('log')[0]).toContain('memoir.keep');
    await expect.poll(() => folder.files('index').length).toBeGreaterThanOrEqual(folder.files('log').length - 1);
    await store.close();
    await using again = await folder.open();
    expect((await again.history('accounts', 0)).map(({ offset }) => offset)).toEqual(tens);
    expect((await again.asOf(15)).accounts.get(0)?.cents).toBe(10);
    expect(folder.errors).toEqual([]);
  });
});

it('a read-only store uses the index files of an older memoir version, and a writer replaces them', async () => {
  const folder = copyOf('ledger-indexed');
  const written = folder.contents('index');
  const store = await folder.open({ readOnly: true });
  expect((await Array.fromAsync(store.stream('account-0').read())).map(({ data }) => data.cents)).toEqual(tens);
  expect((await store.history('accounts', 0)).map(({ offset }) => offset)).toEqual(tens);
  await store.close();
  expect(folder.contents('index').slice(0, written.length)).toEqual(written);
  await using writer = await folder.open();
  await expect.poll(() => folder.contents('index').filter((content) => written.includes(content))).toEqual([]);
  expect((await writer.history('accounts', 0)).map(({ offset }) => offset)).toEqual(tens);
  expect(folder.errors).toEqual([]);
});

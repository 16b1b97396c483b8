import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { entryFiles, root } from './support/repository/repository.js';
import { parse } from './support/repository/source.js';

/** The sorted exports of an entry: `value createStore`, `type Batch`. */
function exportsOf(path: string): string[] {
  const { exports } = parse({ path, text: readFileSync(join(root, path), 'utf8') });
  return exports.map(({ kind, name }) => `${kind} ${name}`).toSorted();
}

describe('the public API', () => {
  const entries = entryFiles().filter((path) => existsSync(join(root, path)));

  it('equals test/api.snapshot.txt', async () => {
    const current = entries
      .map(
        (path) =>
          `${path}\n${exportsOf(path)
            .map((line) => `  ${line}\n`)
            .join('')}`,
      )
      .join('\n');
    const instead = 'If this change is intended, run `npm run api:update` and describe it in CHANGELOG.md.';
    await expect(current, instead).toMatchFileSnapshot('api.snapshot.txt');
  });

  it.each(entries)('has the same values at run time as in the source of %s', async (path) => {
    const module = (await import(join(root, path))) as Record<string, unknown>;
    const values = exportsOf(path).flatMap((line) => (line.startsWith('value ') ? [line.slice('value '.length)] : []));
    expect(Object.keys(module).toSorted()).toEqual(values);
  });
});

import { posix } from 'node:path';

import { expect, it } from 'vitest';

import { filesIn } from '../../test/support/repository/repository.js';

it('the command line does not load memoir before a command runs', () => {
  const texts = new Map(filesIn('cli/src').map(({ path, text }) => [path, text]));
  const loaded = new Set(['cli/src/memoir.ts']);
  // The loop also visits the modules that it adds.
  for (const path of loaded)
    for (const [, name] of (texts.get(path) ?? '').matchAll(/^import (?!type )[^']*'(.+)';/gm))
      loaded.add(name!.startsWith('.') ? posix.join(posix.dirname(path), name!).replace(/\.js$/, '.ts') : name!);
  expect(loaded).toContain('cli/src/subcommands/import.ts');
  expect([...loaded].filter((name) => name.startsWith('memoir'))).toEqual([]);
});

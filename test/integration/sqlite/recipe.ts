import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll } from 'vitest';

import type { BlockStore, SharedLogOptions, SharedLogPlan } from '../../../src/entries/log-shared.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { blocksIn } from '../../support/repository/doc-blocks.js';
import { root } from '../../support/repository/repository.js';

const PAGE = 'examples/recipes/sqlite.md';

interface Adapter {
  sqliteLog(this: void, file: string, options?: Omit<SharedLogOptions, 'name'>): SharedLogPlan;
  connect(this: void, file: string): Promise<BlockStore>;
}

/** Before the tests of a file, saves the page's blocks as `main.ts` and `sqlite-log.ts`, and loads the adapter. */
export function useRecipe(): Adapter & { readonly dir: string } {
  const dir = suiteFolder();
  let adapter: Adapter;
  beforeAll(async () => {
    const [main, log] = blocksIn({ path: PAGE, text: readFileSync(join(root, PAGE), 'utf8') });
    symlinkSync(join(root, 'node_modules'), join(dir, 'node_modules'), 'junction');
    writeFileSync(join(dir, 'package.json'), '{"type":"module"}');
    writeFileSync(join(dir, 'main.ts'), main!.code);
    writeFileSync(join(dir, 'sqlite-log.ts'), log!.code);
    adapter = (await import(join(dir, 'sqlite-log.ts'))) as Adapter;
  });
  return { dir, sqliteLog: (...args) => adapter.sqliteLog(...args), connect: (file) => adapter.connect(file) };
}

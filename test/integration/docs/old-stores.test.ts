// The manual's programs write a few batches, which all fit into the window. This test runs them again on stores whose
// batches have left the memory, so that no page teaches a call that works only while a log is short.
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, describe, it } from 'vitest';

import { createDatabase } from '../../support/databases/shared-postgres.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { blocksIn, isRun } from '../../support/repository/doc-blocks.js';
import { filesIn, isUserPage } from '../../support/repository/repository.js';
import { expectOutput, runBlocks, type Report } from '../../support/repository/run-doc-blocks.js';

const blocks = filesIn('.', isUserPage)
  .flatMap((page) => blocksIn(page))
  .filter((block) => block.ignored === undefined && isRun(block) && /\bopenStore\(/.test(block.code))
  .map((block) => ({
    ...block,
    code: block.code.replaceAll(/from 'memoir(\/log\/file)?'/g, "from './old-store.mjs'"),
  }));

describe.each([
  ['a folder', {}],
  ['PostgreSQL', { POSTGRES_URL: await createDatabase() }],
])('with a window of one batch, and after a restart, on %s', (_, env) => {
  const folder = suiteFolder();
  let reports: readonly Report[];

  beforeAll(async () => {
    copyFileSync(join(import.meta.dirname, 'old-store.mjs'), join(folder, 'old-store.mjs'));
    reports = await runBlocks(folder, blocks, env);
  }, 200_000);

  it.each(blocks)('the program prints the same output: $name', (block) => {
    expectOutput(block, reports[blocks.indexOf(block)]!);
  });
});

// Runs the programs that a new user tries first, each with `node NAME.mts`. `docs.slow.test.ts` checks their output,
// but ends its process by force. The web tutorial, which starts servers, is tested in `integration/examples`.

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, expect, it } from 'vitest';

import { folderIn, suiteFolder } from '../../support/folders/temporary-folders.js';
import { blocksIn } from '../../support/repository/doc-blocks.js';
import { installSources } from '../../support/repository/install-sources.js';
import { filesIn } from '../../support/repository/repository.js';

/** How long a program may run on a busy machine, in ms. */
const RUN_MS_MAX = 30_000;

/** The README, the tutorial, and the guides to the three uses. */
const FIRST_PAGES = [
  'README.md',
  'docs/changes/subscribe.md',
  'docs/cluster/state-machine.md',
  'docs/history/replay.md',
  'docs/start/tutorial.md',
];

const folder = suiteFolder();
const documents = filesIn('.', (path) => FIRST_PAGES.includes(path));
const programs = documents
  .flatMap((document) => blocksIn(document))
  .filter(({ ignored, code }) => ignored === undefined && !code.includes('.listen('))
  .map((block, index) => ({ ...block, source: join(folder, `program-${index}.mts`) }));

beforeAll(() => {
  installSources(folder);
  writeFileSync(join(folder, 'package.json'), '{"type":"commonjs"}'); // as `npm init -y` writes it
  for (const { source, code } of programs) writeFileSync(source, code);
});

it('finds a program on each of these pages', () => {
  const pages = programs.map(({ name }) => name.split(':')[0]);
  expect(new Set(pages)).toEqual(new Set(FIRST_PAGES));
});

it.each(programs)('$name ends by itself, without an error or a warning', ({ source }) => {
  const { status, signal, stderr } = spawnSync(process.execPath, [source], {
    cwd: folderIn(folder),
    env: { ...process.env, APP_ENV: 'development', NODE_ENV: undefined, NODE_OPTIONS: undefined },
    encoding: 'utf8',
    timeout: RUN_MS_MAX,
    killSignal: 'SIGKILL',
  });
  expect(signal, 'The program did not end.').toBeNull();
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { memoir, root } from '../../cli/test/support/memoir.js';
import { testFolder } from '../support/folders/temporary-folders.js';
import { composeSpecs } from '../package/cluster/starter/manifests.js';

/** These must match the volumes, secrets and services, so the Compose file sets them. */
const FIXED = ['DATA_DIR', 'MEMBERS', 'NODE_ID', 'TLS_DIR'];

/** Every name in capitals, which includes the variables, however the code reads them. */
function namesIn(dir: string): readonly string[] {
  return readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.ts'))
    .flatMap((path) => readFileSync(join(dir, path), 'utf8').match(/\b[A-Z][A-Z\d_]+\b/g) ?? []);
}

it('passes every variable that a node reads from .env to the containers of Compose', async () => {
  const project = testFolder();
  writeFileSync(join(project, 'package.json'), JSON.stringify({ dependencies: { memoir: '*' } }));
  await memoir('init', project, '--cluster');
  const found = [...namesIn(join(project, 'server')), ...namesIn(join(root, 'src')), 'AWS_SECRET_ACCESS_KEY'];
  const names = [...new Set(found)].filter((name) => !FIXED.includes(name));
  expect(names).toEqual(expect.arrayContaining(['APP_ENV', 'BACKUP_URL', 'MEMOIR_KEEP_STATE_OF']));
  writeFileSync(join(project, 'server/.env'), names.map((name) => `${name}=given\n`).join(''));

  const specs = await composeSpecs(project);
  expect(specs).toHaveLength(3);
  for (const { env } of specs) {
    expect(names.filter((name) => env[name] !== 'given')).toEqual([]);
    expect(Object.keys(env).filter((name) => env[name] !== 'given')).toEqual(FIXED);
  }
});

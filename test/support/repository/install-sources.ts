import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import manifest from '../../../package.json' with { type: 'json' };
import { root } from './repository.js';

/**
 * Gives a folder a `node_modules` in which plain Node finds memoir and the repository's packages, except tsx. This
 * takes no build: memoir is `.compiled`, so the test must belong to a project that updates that folder.
 */
export function installSources(folder: string): void {
  const modules = join(folder, 'node_modules');
  mkdirSync(join(modules, 'memoir'), { recursive: true });
  // On Windows, a junction needs no privilege, unlike a symbolic link. Other systems ignore the type.
  const link = (from: string, to: string) => symlinkSync(join(root, from), join(modules, to), 'junction');
  for (const name of readdirSync(join(root, 'node_modules')))
    if (!name.startsWith('.') && name !== 'tsx' && name !== 'memoir') link(join('node_modules', name), name);
  link('.compiled/entries', 'memoir/dist');
  const { name, version, type, exports } = manifest;
  writeFileSync(join(modules, 'memoir/package.json'), JSON.stringify({ name, version, type, exports }));
}

/**
 * Lets Node load `src` itself, compiled file by file into `.compiled`. Vitest's own loader asks its main process for
 * each file, which takes seconds in each new process, and turns each use of an imported name into a call of a getter.
 */
import { mkdirSync, readdirSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { build } from 'esbuild';
import { normalizePath, type Plugin } from 'vite';

import { root } from '../repository/repository.js';

const SOURCES = normalizePath(join(root, 'src'));
const COMPILED = normalizePath(join(root, '.compiled'));

const isCompiled = (path: string): boolean =>
  path.startsWith(`${SOURCES}/`) && path.endsWith('.ts') && !path.endsWith('.d.ts');

/** A change of one of these files can change every output. */
const SETTINGS = ['package-lock.json', 'tsconfig.json', 'test/support/setup/compile-sources.ts'];

const outputOf = (source: string): string => COMPILED + source.slice(SOURCES.length).replace(/\.ts$/, '.js');

/** Unlike the time of modification, this one also advances when a file is moved or copied into place. */
const changedAt = (path: string): number => statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0;

/** Compiles the sources that have changed, once before all tests. */
export async function setup(): Promise<void> {
  const names = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' });
  const settingsAt = Math.max(...SETTINGS.map((name) => changedAt(join(root, name))));
  const isOutdated = (path: string): boolean => changedAt(outputOf(path)) <= Math.max(settingsAt, changedAt(path));
  const { outputFiles } = await build({
    entryPoints: names
      .map((name) => normalizePath(join(SOURCES, name)))
      .filter(isCompiled)
      .filter(isOutdated),
    outbase: SOURCES,
    outdir: COMPILED,
    target: 'node26',
    sourcemap: 'linked',
    sourcesContent: false,
    write: false,
  });
  for (const { path, text } of outputFiles) update(path, text);
}

/** Another run of tests may be reading the file. */
function update(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.${process.pid}`, text);
  renameSync(`${path}.${process.pid}`, path);
}

/** Leads each import of a source to its compiled file. */
export const compiledSources = (): Plugin => ({
  name: 'compiled-sources',
  enforce: 'pre',
  config: () => ({ test: { server: { deps: { external: [/\/\.compiled\//] } } } }),
  async resolveId(name, importer, options) {
    const found = await this.resolve(name, importer, options);
    if (found === null || !isCompiled(found.id)) return found;
    return outputOf(found.id);
  },
});

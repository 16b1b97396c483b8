/**
 * Builds the programs that tests start in other processes or threads. A program and all that it imports are bundled
 * into JavaScript, which starts in a tenth of the time that tsx needs for the sources. Each is built when a test first
 * asks for it, and all files and workers of the run then share it.
 */
import { createHash } from 'node:crypto';
import { existsSync, renameSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

import { build } from 'vite';
import { inject } from 'vitest';

import { folderIn } from '../folders/temporary-folders.js';
import { entryAliases, root } from '../repository/repository.js';

/**
 * @param source a TypeScript file, by its path in the repository or an absolute one. It must not change during the run.
 * @returns the path of the JavaScript file. Other tests use it too, so do not write to its folder.
 */
export async function buildProgram(source: string): Promise<string> {
  const [program] = await buildPrograms([source]);
  return program!;
}

/** Builds several programs in about the time of one. Their files need different names. */
export async function buildPrograms(sources: readonly string[]): Promise<string[]> {
  const paths = sources.map((source) => resolve(root, source));
  const folder = join(inject('programsFolder'), createHash('sha256').update(JSON.stringify(paths)).digest('hex'));
  if (!existsSync(folder)) {
    // Another worker must not find the folder before it is complete.
    const draft = folderIn(dirname(folder));
    await bundle(paths, draft);
    try {
      renameSync(draft, folder);
    } catch (error) {
      // A worker that has built the same programs concurrently may have finished first.
      if (!existsSync(folder)) throw error;
    }
  }
  return paths.map((path) => join(folder, `${basename(path, '.ts')}.mjs`));
}

async function bundle(input: string[], outDir: string): Promise<void> {
  await build({
    configFile: false,
    root,
    logLevel: 'error',
    resolve: { alias: entryAliases() }, // `memoir` is the sources, even if `dist` exists
    build: {
      ssr: true,
      outDir,
      target: 'node26',
      rolldownOptions: { input, output: { entryFileNames: '[name].mjs', chunkFileNames: '[name]-[hash].mjs' } },
    },
    ssr: { noExternal: true, external: ['esbuild'] }, // esbuild refuses to run from a bundle
  });
}

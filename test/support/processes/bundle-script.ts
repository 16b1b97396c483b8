import { basename, join } from 'node:path';

import { build } from 'vite';

import { root } from '../repository/repository.js';

/**
 * Bundles a TypeScript file and all that it imports into one JavaScript file, which a process loads much faster.
 *
 * @param script its path in the repository
 * @param dir the folder to write to
 * @returns the path of the bundle
 */
export async function bundleScript(script: string, dir: string): Promise<string> {
  await build({
    configFile: false,
    root,
    logLevel: 'error',
    resolve: { tsconfigPaths: true }, // `memoir` is the sources, even if `dist` exists
    build: {
      ssr: script,
      outDir: dir,
      emptyOutDir: false,
      target: 'node20',
      rolldownOptions: { output: { entryFileNames: '[name].mjs' } },
    },
    ssr: { noExternal: true },
  });
  return join(dir, `${basename(script, '.ts')}.mjs`);
}

import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { build, transform } from 'esbuild';

import { listen } from '../network/listen.js';
import { root } from '../repository/repository.js';
import { MISSING_IN_WEBKIT } from './current-features.js';

/** Bundles a script with the built package. It compiles `using` only in the script, not in memoir's files. */
async function bundle(path: string): Promise<string> {
  const { code } = await transform(readFileSync(path, 'utf8'), { loader: 'ts', supported: { using: false } });
  const { outputFiles } = await build({
    stdin: { contents: code, resolveDir: dirname(path) },
    // Otherwise the `paths` of tsconfig.json lead to the sources.
    tsconfigRaw: {},
    bundle: true,
    // `memoir/testing` imports these only when it starts a process.
    external: ['node:child_process', 'node:url'],
    globalName: 'page',
    write: false,
    logLevel: 'error',
  });
  return outputFiles[0]!.text;
}

/**
 * Serves a page that runs a script, until the end of the test, and returns its URL. A request for `/clear` makes the
 * browser clear the data of the site.
 *
 * @param script its path in the repository. The page has its exports in the global `page`.
 */
export async function servePage(script: string): Promise<string> {
  const code = MISSING_IN_WEBKIT + (await bundle(join(root, script)));
  return listen(({ url }, response) => {
    const isScript = url === '/page.js';
    if (url === '/clear') response.setHeader('clear-site-data', '"storage"');
    response.writeHead(200, { 'content-type': `text/${isScript ? 'javascript' : 'html'}; charset=utf-8` });
    response.end(isScript ? code : '<!doctype html><script src="/page.js"></script>');
  });
}

import { join } from 'node:path';

import { build, type Plugin } from 'esbuild';

import { listen } from '../network/listen.js';
import { root } from '../repository/repository.js';
import { withCurrentFeatures } from './current-features.js';

/** Does for the sources what `#folder-codec` in package.json does for the package: browsers cannot load avsc. */
const withoutAvro: Plugin = {
  name: 'without Avro',
  setup(bundler) {
    const path = join(root, 'src/store/node/folder-codec-absent.ts');
    bundler.onResolve({ filter: /\/folder-codec\.js$/ }, () => ({ path }));
  },
};

/**
 * Serves a page that runs a script, until the end of the test, and returns its URL. A request for `/clear` makes the
 * browser clear the data of the site.
 *
 * @param script its path in the repository. The page has its exports in the global `page`.
 */
export async function servePage(script: string): Promise<string> {
  const entryPoints = [join(root, script)];
  const plugins = [withoutAvro];
  const { outputFiles } = await build({ entryPoints, plugins, bundle: true, globalName: 'page', write: false });
  const code = await withCurrentFeatures(outputFiles[0]!.text);
  return listen(({ url }, response) => {
    const isScript = url === '/page.js';
    if (url === '/clear') response.setHeader('clear-site-data', '"storage"');
    response.writeHead(200, { 'content-type': `text/${isScript ? 'javascript' : 'html'}; charset=utf-8` });
    response.end(isScript ? code : '<!doctype html><script src="/page.js"></script>');
  });
}

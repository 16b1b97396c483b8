// Builds the page of the inspector into a module, which its `page-files.ts` loads, also when the sources run.
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { build } from 'vite';

const { output } = await build({
  configFile: false,
  root: fileURLToPath(new URL('../../src/tools/inspector/page', import.meta.url)),
  base: './',
  logLevel: 'warn',
  build: {
    write: false,
    target: 'es2025',
    minify: false,
    // The handler serves these names only, and its Content-Security-Policy allows neither inline scripts nor `data:`.
    assetsDir: '',
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    rolldownOptions: { output: { entryFileNames: 'inspector.js', assetFileNames: 'inspector.[ext]' } },
  },
});
const files = output.map((file) => [file.fileName, Buffer.from(file.code ?? file.source).toString()]);
const folder = new URL('../../dist/inspector/', import.meta.url);
mkdirSync(folder, { recursive: true });
writeFileSync(
  new URL('page-contents.js', folder),
  `export const contents = ${JSON.stringify(Object.fromEntries(files), undefined, 2)};\n`,
);

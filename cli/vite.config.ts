import { appendFileSync, cpSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

import { defineConfig, type Plugin } from 'vite';

/** The SQL parser is WebAssembly, which its loader reads from `__dirname`. */
const sqlParser: Plugin = {
  name: 'sql-parser',
  config: () => ({ define: { __dirname: 'import.meta.dirname' } }),
  generateBundle() {
    const source = readFileSync(createRequire(import.meta.url).resolve('libpg-query/wasm/libpg-query.wasm'));
    this.emitFile({ type: 'asset', fileName: 'libpg-query.wasm', source });
  },
  // The parser's package has only its own license, not those of the C code that it was compiled from.
  writeBundle({ dir }) {
    appendFileSync(`${dir}/licenses.md`, `\n${readFileSync(new URL('parser-licenses.md', import.meta.url), 'utf8')}`);
  },
};

/** Copies the templates of `memoir init` to where src/starter.ts looks for them. */
const starter: Plugin = {
  name: 'starter',
  writeBundle({ dir }) {
    cpSync(new URL('starter', import.meta.url), `${dir}/../starter`, { recursive: true });
  },
};

// The bundle has all dependencies of the command line, so that the package `memoir` needs none of them. It imports
// memoir itself by name, which Node resolves to the package around the files.
export default defineConfig({
  build: {
    ssr: 'src/memoir.ts',
    outDir: '../dist/cli',
    emptyOutDir: true,
    target: 'node26',
    minify: false,
    license: { fileName: 'licenses.md' },
    rolldownOptions: { external: /^memoir(\/|$)/, output: { chunkFileNames: '[name]-[hash].js' } },
  },
  plugins: [sqlParser, starter],
  ssr: { noExternal: true },
  logLevel: 'warn',
});

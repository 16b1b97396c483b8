// Bundles the entries of package.json into `dist`. See docs/adr/027-bundled-package.md.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { build, esmExternalRequirePlugin, normalizePath } from 'vite';

const root = fileURLToPath(new URL('..', import.meta.url));
const manifest = JSON.parse(readFileSync(`${root}package.json`, 'utf8'));

const exported = Object.values(manifest.exports).flatMap(
  (target) => /^\.\/dist\/(.*)\.js$/.exec(target.default)?.[1] ?? [],
);
// The first finds the second by its own URL, and loads it in a new process.
const loadedByPath = ['testing/other-process', 'testing/shifted-clock'];
// Commands that run in clients import the functions for timers from `memoir`. A bundler leaves the full store out only
// if both are in files of their own, which the entry merely re-exports. Of two inputs with one source, the first gets
// the code.
const keptApart = [
  ['chunks/full-store', 'src/entries/index.ts'],
  ['chunks/schedule', 'src/features/timers/schedule.ts'],
  ['chunks/list-timers', 'src/features/timers/list-timers.ts'],
];

// Split by the entries that use each module, the core would be some forty files, and take longer to load. Each of its
// modules goes into the first of these chunks whose source reaches it. A program without a store needs only early ones.
const coreChunks = Object.entries({
  errors: 'platform/errors.ts',
  values: 'codecs/values/equality.ts',
  definitions: 'core/table.ts',
  reads: 'entries/query.ts',
  engine: 'core/store-parts.ts',
});
const reached = new Map();

function modulesOf(source, bundler) {
  if (reached.has(source)) return reached.get(source);
  const ids = new Set([normalizePath(`${root}src/${source}`)]);
  for (const id of ids) for (const imported of bundler.getModuleInfo(id)?.importedIds ?? []) ids.add(imported);
  reached.set(source, ids);
  return ids;
}

function coreChunkOf(id, bundler) {
  if (!modulesOf('entries/core.ts', bundler).has(id)) return undefined;
  return coreChunks.find(([, source]) => modulesOf(source, bundler).has(id))?.[0];
}

await build({
  configFile: false,
  root,
  logLevel: 'warn',
  // Only the types of avsc, without its files, its RPC and its parser of IDL.
  resolve: { alias: [{ find: /^avsc$/, replacement: 'avsc/etc/browser/avsc-types.js' }] },
  ssr: { noExternal: true },
  // avsc calls `require` for these, which fails once esbuild has bundled a program as an ES module.
  plugins: [esmExternalRequirePlugin({ external: ['buffer', 'crypto', 'util'] })],
  build: {
    ssr: true,
    emptyOutDir: false,
    target: 'es2022',
    minify: false,
    sourcemap: true,
    license: { fileName: 'licenses.md' },
    rolldownOptions: {
      input: Object.fromEntries([
        ...keptApart,
        ...exported.map((name) => [name, `src/entries/${name}.ts`]),
        ...loadedByPath.map((name) => [name, `src/tools/${name}.ts`]),
      ]),
      external: [/^node:/, ...Object.keys(manifest.peerDependencies), ...Object.keys(manifest.imports)],
      platform: 'neutral',
      output: {
        codeSplitting: { groups: [{ name: coreChunkOf, debugName: 'core' }], includeDependenciesRecursively: false },
        chunkFileNames: 'chunks/[name]-[hash].js',
        paths: { buffer: 'node:buffer', crypto: 'node:crypto', util: 'node:util' },
        // The package has `src`, and the declarations have the documentation.
        sourcemapExcludeSources: true,
        comments: { jsdoc: false },
        // V8 treats a `const` of a module as a constant, but loads a `var` each time.
        topLevelVar: false,
        // V8 needs two bytes for each character of a file that has other characters, and longer to load it.
        charset: 'ascii',
      },
    },
  },
});

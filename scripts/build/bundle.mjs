// Bundles the entries of package.json into `dist`. See docs/design/architecture.md#the-package.
//
// If you add a top-level statement that has a side effect, a user's bundler must keep that statement even in programs
// that do not need it. `npm run check:bundles` detects this, by checking that small programs stay small.
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { build, esmExternalRequirePlugin, normalizePath } from 'vite';

import { disposeSymbols } from './dispose-symbols.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const manifest = JSON.parse(readFileSync(`${root}package.json`, 'utf8'));

const exported = Object.values(manifest.exports).flatMap(
  (target) => /^\.\/dist\/(.*)\.js$/.exec(target.default)?.[1] ?? [],
);
// The first finds the second by its own URL, and loads it in a new process.
const loadedByPath = ['testing/other-process', 'testing/shifted-clock'];

// The field `imports` of package.json chooses between these, so that a bundle for browsers has no module of Node.
const folderCodecs = ['node/folder-codec', 'node/folder-codec-absent'];
const folderCodecByHost = {
  name: 'folder-codec-by-host',
  enforce: 'pre',
  resolveId: (source) => (source === './folder-codec.js' ? { id: '#folder-codec', external: true } : undefined),
};

// Commands that run in clients import these from `memoir`. A bundler leaves the full store out only if it is in
// another file.
const timers = ['commands/timers/schedule.ts', 'commands/timers/list-timers.ts'];

// Split by the entries that use each module, `memoir` would be some seventy files, and take longer to load. Each of
// its modules goes into the first of these chunks whose sources reach it. Smaller programs need only early ones.
const storeChunks = Object.entries({
  errors: ['platform/errors.ts'],
  values: ['codecs/values/equality.ts'],
  definitions: ['core/table.ts', 'codecs/standard-schema/output-codec.ts'],
  reads: ['entries/query.ts'],
  // These two have side effects, which stay in each bundle that uses their chunk.
  purity: ['platform/runtime/purity-guard.ts'],
  scalars: ['codecs/values/date-and-bytes.ts'],
  engine: ['entries/core.ts', 'entries/client.ts', ...timers],
  projections: ['entries/folds.ts'],
  logs: ['entries/log-file.ts', 'entries/log-shared.ts'],
  store: ['entries/fsm.ts'],
  'full-store': ['entries/index.ts'],
});
const reached = new Map();

function modulesOf(source, bundler) {
  if (reached.has(source)) return reached.get(source);
  const ids = new Set([normalizePath(`${root}src/${source}`)]);
  for (const id of ids) for (const imported of bundler.getModuleInfo(id)?.importedIds ?? []) ids.add(imported);
  reached.set(source, ids);
  return ids;
}

function storeChunkOf(id, bundler) {
  const reaches = (source) => modulesOf(source, bundler).has(id);
  if (!reaches('entries/index.ts') || bundler.getModuleInfo(id).isEntry) return undefined;
  return storeChunks.find(([, sources]) => sources.some(reaches))[0];
}

await build({
  configFile: false,
  root,
  logLevel: 'warn',
  // Only the types of avsc, without its files, its RPC and its parser of IDL.
  resolve: { alias: [{ find: /^avsc$/, replacement: 'avsc/etc/browser/avsc-types.js' }] },
  ssr: { noExternal: true },
  // avsc calls `require` for these, which fails once esbuild has bundled a program as an ES module.
  plugins: [esmExternalRequirePlugin({ external: ['buffer', 'crypto', 'util'] }), folderCodecByHost, disposeSymbols],
  build: {
    ssr: true,
    emptyOutDir: false,
    // Compiles `using`, which Safari has only since 27.3. The oldest supported browsers have all syntax of ES2025.
    target: 'es2025',
    minify: false,
    sourcemap: true,
    license: { fileName: 'licenses.md' },
    rolldownOptions: {
      input: Object.fromEntries([
        ...exported.map((name) => [name, `src/entries/${name}.ts`]),
        ...folderCodecs.map((name) => [name, `src/store/${name}.ts`]),
        ...loadedByPath.map((name) => [name, `src/tools/${name}.ts`]),
      ]),
      external: [/^node:/, ...Object.keys(manifest.peerDependencies), ...Object.keys(manifest.imports)],
      platform: 'neutral',
      output: {
        codeSplitting: { groups: [{ name: storeChunkOf, debugName: 'store' }], includeDependenciesRecursively: false },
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

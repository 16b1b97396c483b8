// Replaces dist/codecs/avro/avsc-library.js with an ES module that contains avsc. Its source says why.
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { build, esmExternalRequirePlugin } from 'vite';

const root = fileURLToPath(new URL('..', import.meta.url));
const outDir = 'dist/codecs/avro';
await build({
  configFile: false,
  root,
  logLevel: 'warn',
  // Only the types of avsc, without its files, its RPC and its parser of IDL.
  resolve: { alias: [{ find: /^avsc$/, replacement: 'avsc/etc/browser/avsc-types.js' }] },
  ssr: { noExternal: true },
  plugins: [esmExternalRequirePlugin({ external: ['buffer', 'crypto', 'util'] })],
  build: {
    ssr: 'src/codecs/avro/avsc-library.ts',
    outDir,
    emptyOutDir: false,
    target: 'node20',
    minify: false,
    license: { fileName: 'licenses.md' },
    rolldownOptions: { platform: 'neutral', output: { paths: (name) => `node:${name}` } },
  },
});
rmSync(`${root}${outDir}/avsc-library.js.map`, { force: true });

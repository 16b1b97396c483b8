/**
 * Bundles the client of a release, for the simulation of tabs. Unpack the package of that release, and run
 * `npx tsx test/golden/generators/releases/make-client.ts PACKAGE_FOLDER FILE`.
 */
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { gzipSync } from 'node:zlib';

import { buildSync } from 'esbuild';

const contents = `
  export { connect } from './client.js';
  export { table } from './core.js';
  export { commandOn, Rejection } from './fsm.js';
  export { queryOn } from './query.js';`;

const { outputFiles } = buildSync({
  stdin: { contents, resolveDir: resolve(process.argv[2]!, 'dist') },
  bundle: true,
  format: 'cjs',
  target: 'es2022',
  packages: 'external',
  minifyWhitespace: true,
  write: false,
});
writeFileSync(process.argv[3]!, gzipSync(outputFiles[0]!.text, { level: 9 }));

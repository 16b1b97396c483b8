#!/usr/bin/env node
// Runs the sources of a checkout. In the package that npm installs, dist/cli/memoir.js is the command.
import { fileURLToPath } from 'node:url';

import { tsImport } from 'tsx/esm/api';

// The page of the inspector is built for browsers.
if (process.argv[2] === 'studio') await import('../scripts/build/build-page.mjs');

const tsconfig = fileURLToPath(new URL('../tsconfig.json', import.meta.url));
await tsImport('./src/memoir.ts', { parentURL: import.meta.url, tsconfig });

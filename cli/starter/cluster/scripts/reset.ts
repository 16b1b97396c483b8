// Deletes the data of `npm run dev`.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { developmentConfig } from '../../config.ts';
import { exitIfInUse } from '../../scripts/development-store.ts';

// No argument or variable changes this folder, and a deployed node refuses to use it.
const { dir } = developmentConfig();
for (const id of existsSync(dir) ? readdirSync(dir) : []) await exitIfInUse(join(dir, id, 'state'));
rmSync(dir, { recursive: true, force: true });
console.log('The development cluster is empty.');

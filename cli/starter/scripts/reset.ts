import { rmSync } from 'node:fs';

import { developmentConfig } from '../config.ts';
import { exitIfInUse } from './development-store.ts';

// No argument or variable changes this folder, and a deployed server refuses to use it.
const { dir } = developmentConfig();
await exitIfInUse(dir);
rmSync(dir, { recursive: true, force: true });
console.log('The development store is empty.');

import { join } from 'node:path';

import { ROOT } from '../harness/launch.js';

/** Paths. Git ignores the folders of generated files. */
export const HERE = join(ROOT, 'bench/peers');
export const DRIVER = join(ROOT, 'bench/dist/bench/peers/driver.js');
export const GO_HARNESS = join(HERE, 'dist/go-memdb');
export const MEMOIR = join(ROOT, 'dist/index.js');

import { existsSync, readdirSync, rmSync } from 'node:fs';

import { fileLog } from 'memoir/log/file';

import { developmentConfig } from '../config.js';

// No argument or variable changes this folder, and a deployed server refuses to use it.
const { dir } = developmentConfig();
if (existsSync(dir) && readdirSync(dir).length > 0) {
  const { writer } = await fileLog({ dir }).inspect();
  if (writer?.isRunning) throw new Error(`Process ${writer.pid} is using ${dir}. Stop it first.`);
  rmSync(dir, { recursive: true });
}
console.log('The development store is empty.');

// The command runs in a process of its own, since Vitest would compile the definitions that it imports.
import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { beforeAll, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { buildProgram } from '../../test/support/processes/build-program.js';
import { installSources } from '../../test/support/repository/install-sources.js';
import { root } from '../../test/support/repository/repository.js';

const TABLES = `
  import { table } from 'memoir';
  import * as z from 'zod';
  export interface Task { id: string }
  export const tables = { tasks: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };`;
const REEXPORT = "export { tables } from './tables.ts';";

let command: string;

beforeAll(async () => {
  command = await buildProgram('cli/src/memoir.ts');
}, 240_000);

function projectWith(files: Readonly<Record<string, string>>): string {
  const dir = testFolder();
  installSources(dir);
  for (const [path, text] of Object.entries({ 'package.json': '{"type":"module"}', 'tables.ts': TABLES, ...files })) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  }
  return dir;
}

function printSchema(cwd: string, definitions: string, NODE_OPTIONS = '') {
  const args = [command, 'schema', '--table', 'tasks', '--definitions', definitions];
  return spawnSync(process.execPath, args, { cwd, env: { ...process.env, NODE_OPTIONS }, encoding: 'utf8' });
}

it.each(['schema.ts', 'schema.mts'])('loads %s without a loader', (name) => {
  const { status, stdout, stderr } = printSchema(projectWith({ [name]: REEXPORT }), name);
  expect({ status, stdout, stderr }).toEqual({ status: 0, stdout: expect.stringContaining('"id"'), stderr: '' });
});

it.each<[string, string, string, Record<string, string>?]>([
  ['"erasableSyntaxOnly"', 'schema.ts', `${REEXPORT} export enum Size { Small }`],
  ['its real name', 'schema.ts', "export { tables } from './tables.js';"],
  ['its real name', 'schema.ts', "export { tables } from './tables';"],
  ['its real name', 'schema.ts', "export { tables } from './all';", { 'all/index.ts': TABLES }],
  ['"import type"', 'schema.ts', `import { Task } from './tables.ts'; ${REEXPORT}`],
  ['.ts or .mts files', 'schema.tsx', REEXPORT],
  ['outside node_modules', 'node_modules/shared/schema.mts', TABLES],
  ['Name the file .mts', 'schema.ts', TABLES, { 'package.json': '{"type":"commonjs"}' }],
  ['Name the file .mts', 'schema.ts', REEXPORT, { 'package.json': '{"type":"commonjs"}' }],
])('advises %s for a module that Node refuses (%#)', (advice, name, text, files = {}) => {
  const { status, stderr } = printSchema(projectWith({ ...files, [name]: text }), name);
  expect(status).toBe(2);
  for (const part of [`cannot load ${name}`, advice, '"--import tsx"']) expect(stderr).toContain(part);
});

it('loads such a module with tsx, as it advises', () => {
  const dir = projectWith({ 'schema.ts': "export { tables } from './tables.js'; export enum Size { Small }" });
  symlinkSync(join(root, 'node_modules/tsx'), join(dir, 'node_modules/tsx'), 'junction');
  expect(printSchema(dir, 'schema.ts', '--import tsx')).toMatchObject({ status: 0, stderr: '' });
});

it.each<[string, string, Record<string, string>]>([
  ['is missing', 'schema.ts', {}],
  ['lacks a package', 'schema.ts', { 'schema.ts': "import 'not-installed';" }],
  ['throws', 'schema.ts', { 'schema.ts': "throw new Error('set APP_ENV');" }],
  ['is JavaScript', 'schema.js', { 'schema.js': "import './missing.js';" }],
])('gives no advice on TypeScript if the module %s', (_, name, files) => {
  const { status, stderr } = printSchema(projectWith(files), name);
  expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringContaining(`cannot load ${name}`) });
  expect(stderr).not.toContain('--import tsx');
});

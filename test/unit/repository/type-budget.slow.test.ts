import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '../../..');
const folder = join(root, 'node_modules/.cache/memoir-type-budget');

/** Type instantiations that a table with 4 indexes, written to and read, may take. TypeScript 7.1 needs 1,865. */
const INSTANTIATIONS_MAX = 1_900;

/** A program with so many tables, each with four indexes, that uses every one of them. */
function program(tables: number): string {
  const names = Array.from({ length: tables }, (_, i) => `table${i}`);
  const define = (name: string): string => `
const ${name} = table(
  t.strict({
    id: t.string, ${name}Queue: t.string, priority: t.Int, tags: t.array(t.string),
    status: t.keyof({ open: null, done: null }),
  }),
  { primaryKey: 'id', indexes: {
    byQueue: ['${name}Queue', 'priority'],
    byTag: { each: 'tags' },
    byStatus: { on: ['status'], unique: true },
    open: { on: ['priority'], where: (row) => row.status === 'open' },
  } },
);`;
  const use = (name: string): string => `
store.transact((tx) => tx.${name}.insert({ id: 'a', ${name}Queue: 'q', priority: 1, status: 'open', tags: [] }));
export const ${name}Row = store.now().${name}.find('byStatus', 'open');
export const ${name}Rows = [...store.now().${name}.scan('byQueue', { prefix: ['q'], limit: 1 })];`;
  return `import * as t from 'io-ts';
import { createStore, table } from 'memoir';
${names.map(define).join('')}
const store = createStore({ tables: { ${names.join(', ')} } });
${names.map(use).join('')}
store.changes({ tables: ['table1'] }).subscribe((batch) => batch.changes[0]?.after?.table1Queue);
`;
}

/** What the compiler reports about a program. */
function compile(source: string, ...flags: string[]) {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'program.ts'), source);
  const config = { extends: join(root, 'tsconfig.json'), include: [], files: [join(folder, 'program.ts')] };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const report = spawnSync(process.execPath, [tsc, '-p', folder, ...flags], { encoding: 'utf8' });
  rmSync(folder, { recursive: true, force: true });
  return report;
}

/** How many type instantiations a program takes. */
function instantiations(source: string): number {
  const { status, stdout } = compile(source, '--extendedDiagnostics');
  expect(status, stdout).toBe(0);
  return Number(/Instantiations:\s+(\d+)/.exec(stdout)?.[1]);
}

it('a table with 4 indexes stays within the budget of type instantiations', () => {
  // The library itself takes some, whatever the number of tables is.
  const count = (instantiations(program(42)) - instantiations(program(2))) / 40;
  console.log(`${Math.round(count)} type instantiations for a table with 4 indexes; ${INSTANTIATIONS_MAX} are allowed`);
  expect(count).toBeGreaterThan(100);
  expect(count).toBeLessThan(INSTANTIATIONS_MAX);
});

it('a wrong name in a query is an error of one line that names it', () => {
  const { stdout } = compile(`import { query } from ${JSON.stringify(join(root, 'test/support/queries/tracker.js'))};
query('issues', { where: { id: 1, stauts: 'open' } });
query('issues', { where: { points: { gt: 1, below: 3 } } });
query('issues', { with: { comments: { with: { issue: true, author: true } } } });`);
  const errors = stdout
    .trim()
    .split('\n')
    .map((line) => line.slice(line.indexOf('error')));
  expect(errors.map((line) => /'(\w+)' does not exist/.exec(line)?.[1])).toEqual(['stauts', 'below', 'author']);
  for (const line of errors) expect(line.length).toBeLessThan(450);
});

it('the first 200 characters of an error name the field and the problem', () => {
  const lines = readFileSync(join(root, 'test/unit/types/mistakes.test-d.ts'), 'utf8').split('\n');
  const errors = compile(lines.join('\n').replaceAll('@ts-expect-error', '')).stdout.split(/\n(?=\S)/);
  const mistakes = lines.flatMap((line, i) => {
    const parts = line.split('@ts-expect-error ')[1]?.split(' | ') ?? [];
    return parts.map((part) => ({ part, error: errors.find((one) => one.includes(`program.ts(${i + 2},`)) }));
  });
  expect(mistakes.length).toBeGreaterThan(40);
  for (const { part, error = '' } of mistakes)
    expect.soft(error.replace(/^.*?error TS\d+: /, '').slice(0, 200)).toContain(part);
});

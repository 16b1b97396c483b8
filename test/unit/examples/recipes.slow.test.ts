import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { format } from 'node:util';

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { blocksIn, claimsIn } from '../../support/repository/doc-blocks.js';
import { root } from '../../support/repository/repository.js';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const programOf = (name: string): string => read(`examples/recipes/${name}.ts`);

describe('the programs of the recipes', () => {
  it.each([
    ['attachments', () => import('../../../examples/recipes/attachments.js')],
    ['documents', () => import('../../../examples/recipes/documents.js')],
    ['locks', () => import('../../../examples/recipes/locks.js')],
    ['login', () => import('../../../examples/recipes/login.js')],
    ['permissions', () => import('../../../examples/recipes/permissions.js')],
    ['presence', () => import('../../../examples/recipes/presence.js')],
    ['statecharts', () => import('../../../examples/recipes/statecharts.js')],
  ])('print the output in their comments: %s', async (name, run) => {
    vi.stubEnv('APP_ENV', 'development');
    onTestFinished(() => void vi.unstubAllEnvs());
    const lines: string[] = [];
    const log = vi.spyOn(console, 'log').mockImplementation((...values) => void lines.push(format(...values)));
    onTestFinished(() => log.mockRestore());
    await run();
    expect(lines).toEqual(claimsIn({ name, line: 1, code: programOf(name) }).map(({ expected }) => expected));
  });

  it.each([
    ['attachments', ['attachments']],
    ['documents', ['documents', 'chunked-text']],
    ['locks', ['locks', 'lock-service']],
    ['login', ['login', 'permissions']],
    ['presence', ['presence']],
    ['statecharts', ['statecharts']],
  ])('have the code that their pages show: %s', (page, programs) => {
    const path = `examples/recipes/${page}.md`;
    const known = new Set(programs.flatMap((name) => programOf(name).split('\n')));
    const shown = blocksIn({ path, text: read(path) }).flatMap(({ code }) => code.split('\n'));
    // A page opens its store in a fixed folder, and a program in a temporary one.
    const own = /^(import|declare) |openStore\(/;
    expect(shown.filter((line) => !own.test(line) && !known.has(line))).toEqual([]);
  });
});

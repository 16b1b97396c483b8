import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { expect } from 'vitest';

import { claimsIn, instrumented, type DocBlock } from './doc-blocks.js';
import { installSources } from './install-sources.js';
import { root } from './repository.js';

/** The output of a block: all lines, and those of each call with an expected output. */
export interface Report {
  readonly lines: readonly string[];
  readonly claims: Readonly<Record<number, readonly string[]>>;
  readonly error?: string;
}

/** Runs blocks in an empty folder, in a Node process without a loader, as a reader does. */
export async function runBlocks(folder: string, blocks: readonly DocBlock[], env = {}): Promise<readonly Report[]> {
  installSources(folder);
  writeFileSync(join(folder, 'package.json'), '{"private":true,"type":"module"}');
  const files = blocks.map((_, i) => join(folder, `run-${i}.ts`));
  for (const [i, block] of blocks.entries()) writeFileSync(files[i]!, instrumented(block, i));
  const results = join(folder, 'results.json');
  const runner = join(root, 'test/support/repository/run-blocks.mjs');
  const { stderr } = await promisify(execFile)(process.execPath, [runner, results, ...files], {
    cwd: folder,
    env: { ...process.env, APP_ENV: 'development', NO_COLOR: '1', NODE_OPTIONS: '', ...env },
    timeout: 180_000,
  });
  if (stderr.includes('memoir: warning')) throw new Error(`a block causes a warning: ${stderr}`);
  return JSON.parse(readFileSync(results, 'utf8')) as Report[];
}

/** Compares what a block has printed with the output that its page shows. */
export function expectOutput(block: DocBlock, { error, lines, claims }: Report): void {
  expect(error, 'The block threw.').toBeUndefined();
  const printed = claimsIn(block).map((_, i) => claims[i]?.join(', then ') ?? 'nothing');
  expect(printed).toEqual(claimsIn(block).map(({ expected }) => expected));
  if (block.output !== undefined) expect(lines.join('\n')).toBe(block.output);
}

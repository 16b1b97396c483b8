import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { format } from 'node:util';

import { describe, expect, it, vi } from 'vitest';

import { blocksIn } from '../../support/repository/doc-blocks.js';
import { root } from '../../support/repository/repository.js';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

describe('the first program in README.md', () => {
  const [program] = blocksIn({ path: 'README.md', text: read('README.md') });

  it('is examples/quickstart.ts, and has at most 30 lines', () => {
    expect(program!.code).toBe(read('examples/quickstart.ts'));
    expect(program!.code.trimEnd().split('\n').length).toBeLessThanOrEqual(30);
  });

  it('prints the output that README.md shows', { timeout: 30_000 }, async () => {
    const lines: string[] = [];
    const log = vi.spyOn(console, 'log').mockImplementation((...values) => void lines.push(format(...values)));
    try {
      await import('../../../examples/quickstart.js');
    } finally {
      log.mockRestore();
    }
    expect(lines.join('\n')).toBe(program!.output);
  });
});

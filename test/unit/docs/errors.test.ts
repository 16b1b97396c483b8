import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { root } from '../../support/repository/repository.js';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

const union = /export type ErrorCode =([\s\S]*?);/.exec(read('src/platform/errors.ts'))![1]!;
const codes = [...union.matchAll(/'(\w+)'/g)].map(([, code]) => code!);
/** The rows of all tables of error codes. */
const rows = [...read('docs/reference/errors.md').matchAll(/^\| `([A-Z]\w+)` +\|(.+)\|(.+)\|$/gm)].map(
  ([, code, cause, remedy]) => [code!, cause!.trim(), remedy!.trim()] as const,
);

describe('docs/reference/errors.md', () => {
  it('lists exactly the codes of ErrorCode, in the same order', () => {
    expect(codes.length).toBeGreaterThan(20);
    expect(rows.map(([code]) => code)).toEqual(codes);
  });

  it.each(rows)('gives a cause and a remedy for %s', (_, cause, remedy) => {
    expect(cause).toMatch(/^\S.*\.$/);
    expect(remedy).toMatch(/^\S.*\.$/);
  });

  it('gives a cause and a remedy for each reason and warning', () => {
    const types = /export type WarningReason =[\s\S]*?\| WarningReason;/.exec(read('src/platform/errors.ts'))![0];
    const reasons = types.match(/'\w+'/g)!;
    const listed = read('docs/reference/errors.md').match(/(?<=^\| `)'\w+'(?=` .*\| \S[^|]*\. +\| \S[^|]*\. +\|$)/gm)!;
    const isNoCode = (reason: string) => !codes.includes(reason.slice(1, -1));
    expect(listed.filter(isNoCode).toSorted()).toEqual(reasons.filter(isNoCode).toSorted());
    expect(reasons).toEqual(expect.arrayContaining(listed));
  });
});

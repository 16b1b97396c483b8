import { posix } from 'node:path';

import { expect, it } from 'vitest';

import { filesIn } from '../../support/repository/repository.js';

const FOLDERS = ['src/log/system-catalog', 'src/log/upgrade'];

const sources = ['src', 'cli/src']
  .flatMap((folder) => filesIn(folder, (path) => path.endsWith('.ts')))
  .map(({ path, text }) => ({ path, text, code: text.replaceAll(/^\s*(\/?\*|\/\/).*/gm, '') }));
const catalog = FOLDERS.flatMap((folder) => sources.filter(({ path }) => path.startsWith(folder)));
const others = sources.filter((one) => !catalog.includes(one));
const kinds = catalog.filter(({ path }) => !['kinds.ts', 'sequences.ts'].includes(posix.basename(path)));

/** The words after `memoir.` in strings and regular expressions. */
const namespacesIn = (code: string): string[] => code.match(/(?<=['"`^/]memoir\\?\.\(?)[\w-]+/g) ?? [];

it('kinds.ts lists every kind of the system catalog', () => {
  const { text } = catalog.find(({ path }) => path.endsWith('/kinds.ts'))!;
  expect(text.match(/(?<=^\/\/ {3})\S+/gm)).toEqual(kinds.map(({ path }) => posix.basename(path)));
});

it('no two kinds declare the same name', () => {
  const names = kinds.flatMap(({ code }) => code.match(/(?<=['`])memoir\.[\w.-]+/g) ?? []);
  expect(names).toContain('memoir.erasure');
  expect(names).toEqual([...new Set(names)]);
});

it('only the system catalog spells the names of reserved sequences', () => {
  const reserved = new Set(catalog.flatMap(({ code }) => namespacesIn(code)));
  const found = others.flatMap(({ path, code }) =>
    [...new Set(namespacesIn(code))].filter((word) => reserved.has(word)).map((word) => `${path}: ${word}`),
  );
  // A system table, a field of a segment's header, the command of a batch and some metrics are named like sequences.
  expect(found).toEqual([
    'src/codecs/schema/table-roles.ts: timers',
    'src/corrections/merge/merge-types.ts: timers',
    'src/storage/file/segments/segment-header.ts: erasure',
    'src/store/node/replicated-store.ts: upgrade',
    'src/tools/metrics/projection-definitions.ts: projection',
  ]);
});

it('only the system catalog builds and parses those names', () => {
  const importsEncoding = /\{[^{}]*(_PREFIX|entriesUnder|valueIn)\b[^{}]*\} from '[^']*(system-catalog|log\/upgrade)\//;
  const found = others.filter(({ code }) => importsEncoding.test(code)).map(({ path }) => path);
  // The error of `nextId` shows the reserved prefix.
  expect(found).toEqual(['src/txn/transaction.ts']);
});

// The names `memoir` and `memoir-raftd` on npm are not ours, so no command that a user copies may download them.

import { expect, it } from 'vitest';

import { filesIn } from '../../support/repository/repository.js';

const NAME = String.raw`memoir(?:-raftd)?(?![\w/-]|\.\w)`;
const RUNS = String.raw`\b(?:npx|pnpx|bunx|(?:npm|bun) (?:exec|x)|(?:pnpm|yarn) dlx)`;
const INSTALLS = String.raw`\b(?:npm|pnpm|yarn|bun) (?:install|i|add|create|init)`;
/** Any flag but those that forbid a download, or name a tarball. */
const FLAG = String.raw`(?!--no-install|--package=\S+\.tgz)-\S*`;
/** Also a line break, in prose or after a backslash. */
const SPACE = String.raw`[\s\\]+`;

const DOWNLOAD = new RegExp(
  [
    `${RUNS}(?:${SPACE}${FLAG})*${SPACE}(?:--package=)?${NAME}`,
    String.raw`${INSTALLS}(?: +[\w@/.=^-]+| +\\\n)* +${NAME}`,
    `npm:${NAME}`,
  ].join('|'),
  'g',
);

it.each([
  'npx memoir info',
  'Run `npx\nmemoir`.',
  'npx -y memoir@latest',
  'npx --package=memoir memoir',
  'npm exec -- memoir-raftd build',
  'pnpm dlx memoir',
  'npm install --save zod memoir',
  'npm install zod \\\n  memoir',
  'deno run npm:memoir',
])('finds the download in %j', (command) => {
  expect(command.match(DOWNLOAD)).toHaveLength(1);
});

it.each([
  'npx --no-install memoir info',
  'npx --package=/path/memoir.tgz memoir info',
  'npm install ./memoir-0.10.0.tgz memoir.tgz zod',
  'run "npm install pg" where memoir is installed',
])('finds no download in %j', (command) => {
  expect(command.match(DOWNLOAD)).toBeNull();
});

it('finds none in the pages, examples, starters, comments and messages', () => {
  const isForUsers = (path: string) => /\.md$|^(?:examples|src|raftd|cli\/(?:src|starter))\//.test(path);
  const files = filesIn('.', isForUsers, /^cli\/starter\/|\.(?:md|m?[jt]sx?|json|ya?ml|sh|go|html)$|Dockerfile$/);
  expect(files.some(({ path }) => path.endsWith('/Dockerfile'))).toBe(true);
  const found = files.flatMap(({ path, text }) => (text.match(DOWNLOAD) ?? []).map((command) => `${path}: ${command}`));
  expect([...new Set(found)], 'Write `npx --no-install memoir`, and install the tarball.').toEqual([]);
});

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

import type { Source } from './source.js';

/** The absolute path of the repository, without a trailing slash. */
export const root = join(import.meta.dirname, '../../..');

const EXCLUDED = new Set([
  '.git',
  '.compiled',
  '.next',
  'node_modules',
  'dist',
  'coverage',
  'package-lock.json',
  'results',
]);
const TEXT = /\.(ts|mts|mjs|js|json|md|txt|yml|html|css|sh)$|(^|\/)(LICENSE|run|\.gitignore)$/;

/**
 * The text files in a folder of the repository, and in its subfolders, sorted by path. Empty if it does not exist.
 * `textPaths` says which paths are those of text files.
 */
export function filesIn(folder: string, accepts: (path: string) => boolean = () => true, textPaths = TEXT): Source[] {
  const found: Source[] = [];
  const visit = (at: string) => {
    for (const entry of readdirSync(at, { withFileTypes: true })) {
      const full = join(at, entry.name);
      const path = relative(root, full).replaceAll('\\', '/');
      if (EXCLUDED.has(entry.name)) continue;
      if (entry.isDirectory()) visit(full);
      else if (textPaths.test(path) && accepts(path)) found.push({ path, text: readFileSync(full, 'utf8') });
    }
  };
  const start = join(root, folder);
  if (existsSync(start)) visit(start);
  return found.toSorted((a, b) => (a.path < b.path ? -1 : 1));
}

/** Whether a file is a page whose programs a user may run: the README, the manual, or a recipe. */
export const isUserPage = (path: string): boolean => /^(README|docs\/.+|examples\/recipes\/.+)\.md$/.test(path);

/** The source files of the entries that package.json exports. */
export function entryFiles(): string[] {
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    readonly exports: Readonly<Record<string, string | { readonly default?: string }>>;
  };
  return Object.values(manifest.exports).flatMap((target) =>
    typeof target === 'string' || target.default === undefined
      ? []
      : [target.default.replace('./dist/', 'src/entries/').replace(/\.js$/, '.ts')],
  );
}

/** Aliases for Vite that lead from the name of each entry, such as `memoir/fsm`, to its source file. */
export function entryAliases(): { find: RegExp; replacement: string }[] {
  const { compilerOptions } = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')) as {
    readonly compilerOptions: { readonly paths: Readonly<Record<string, readonly [string]>> };
  };
  return Object.entries(compilerOptions.paths).map(([entry, [file]]) => ({
    find: new RegExp(`^${entry}$`),
    replacement: join(root, file),
  }));
}

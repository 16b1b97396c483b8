/** Selects the tests of the projects `csp` and `browser`: those that need no module of Node. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';

import { root } from '../repository/repository.js';

/** The test files in a folder, as paths from the root with forward slashes: in a glob, a backslash is an escape. */
export function testsIn(folder: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .map((name) => `${folder}/${name.replaceAll(sep, '/')}`)
    .filter((file) => file.endsWith('.test.ts'));
}

/** The test files in a folder that load no `node:` module. */
export const portableTests = (folder: string): string[] =>
  testsIn(folder).filter((file) => findNodeImport(file) === undefined);

/**
 * Finds a `node:` module that a file loads, directly or through its relative imports.
 *
 * @returns the importing file and the module, such as `src/a.ts imports node:fs`
 */
export function findNodeImport(path: string): string | undefined {
  const files = new Set([join(root, path)]);
  for (const file of files)
    for (const name of importsOf(file)) {
      if (name.startsWith('node:')) return `${relative(root, file).replaceAll(sep, '/')} imports ${name}`;
      files.add(name);
    }
  return undefined;
}

/** Examples in comments import `node:` modules, too. */
const COMMENTS = /\/\*[^]*?\*\//g;

/** The compiler removes these statements. It keeps `import { type A }`, because of `verbatimModuleSyntax`. */
const TYPE_IMPORTS = /^(?:import|export) type (?:\{[^}]*\}|\*(?: as \w+)?|\w+) from '[^']+'/gm;

const imports = new Map<string, readonly string[]>();

/** The files and the `node:` modules that a file loads. Not with a parser, since each run of Vitest waits for this. */
function importsOf(file: string): readonly string[] {
  let found = imports.get(file);
  if (found !== undefined) return found;
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const code = text.replaceAll(COMMENTS, '').replaceAll(TYPE_IMPORTS, '');
  const names = [...code.matchAll(/\b(?:from|import)\s*\(?\s*'([^']+)'/g)].map((match) => match[1]!);
  found = names.flatMap((name) => {
    if (name.startsWith('.')) return [join(dirname(file), name).replace(/\.js$/, '.ts')];
    return name.startsWith('node:') ? [name] : [];
  });
  imports.set(file, found);
  return found;
}

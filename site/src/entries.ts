import { join } from 'node:path';

import type { DocumentationEntryPoint } from 'typedoc';
import ts from 'typescript';

import { read, repository } from './paths.js';

interface Manifest {
  readonly exports: Readonly<Record<string, string | { readonly types: string }>>;
}

/** A name that several entries export is documented in the first of these that has it. */
const HOMES = new Set(['memoir', 'memoir/commands', 'memoir/log', 'memoir/log/shared']);

/** The public entries of the package, by the names that users import, each with its source file. */
export function entries(): { name: string; file: string }[] {
  const { exports } = JSON.parse(read(repository, 'package.json')) as Manifest;
  return Object.entries(exports).flatMap(([subpath, target]) => {
    if (typeof target === 'string' || subpath.startsWith('./internal')) return [];
    return { name: subpath.replace('.', 'memoir'), file: target.types.replace('./dist/', 'src/').replace('.d.', '.') };
  });
}

/** TypeDoc documents a name in the first entry that exports it, so the homes come first. */
export function entryPoints(): DocumentationEntryPoint[] {
  const files = entries()
    .toSorted((a, b) => Number(HOMES.has(b.name)) - Number(HOMES.has(a.name)))
    .map(({ name, file }) => ({ name, path: join(repository, file).replaceAll('\\', '/') }));
  const { config } = ts.readConfigFile(join(repository, 'tsconfig.json'), (path) => ts.sys.readFile(path));
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, repository);
  const program = ts.createProgram({ rootNames: files.map(({ path }) => path), options });
  return files.map(({ name, path }) => ({ displayName: name, program, sourceFile: program.getSourceFile(path)! }));
}

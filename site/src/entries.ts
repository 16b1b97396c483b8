import { join } from 'node:path';

import type { DocumentationEntryPoint } from 'typedoc';
import ts from 'typescript';

import { read, repository } from './paths.js';

interface Manifest {
  readonly exports: Readonly<Record<string, string | { readonly types: string }>>;
}

/** A name that several entries export is documented in the first of these that has it. */
const HOMES = new Set(['memoir', 'memoir/commands', 'memoir/log', 'memoir/log/shared']);

const DEPRECATED_SPECIFIER = /\/\*\*[\s*]*@deprecated[^]*?\*\/\s*[\w ]+,/g;

/** The public entries of the package, by the names that users import, each with its source file. */
export function entries(): { name: string; file: string }[] {
  const { exports } = JSON.parse(read(repository, 'package.json')) as Manifest;
  return Object.entries(exports).flatMap(([subpath, target]) => {
    if (typeof target === 'string' || subpath.startsWith('./internal')) return [];
    return { name: subpath.replace('.', 'memoir'), file: target.types.replace('./dist/', 'src/').replace('.d.', '.') };
  });
}

/**
 * The entries without their deprecated re-exports. TypeDoc documents a name in the first entry that exports it, which
 * would often be its old home. The copies exist only in memory, beside the originals, which other files import.
 */
export function entryPoints(): DocumentationEntryPoint[] {
  const copies = entries()
    .toSorted((a, b) => Number(HOMES.has(b.name)) - Number(HOMES.has(a.name)))
    .map(({ name, file }) => ({
      name,
      path: join(repository, file).replaceAll('\\', '/').replace(/\.ts$/, '.current.ts'),
      text: read(repository, file).replaceAll(DEPRECATED_SPECIFIER, ''),
    }));
  const { config } = ts.readConfigFile(join(repository, 'tsconfig.json'), (path) => ts.sys.readFile(path));
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, repository);
  const host = ts.createCompilerHost(options);
  host.readFile = (file) => copies.find(({ path }) => path === file)?.text ?? ts.sys.readFile(file);
  const program = ts.createProgram({ rootNames: copies.map(({ path }) => path), options, host });
  return copies.map(({ name, path }) => ({ displayName: name, program, sourceFile: program.getSourceFile(path)! }));
}

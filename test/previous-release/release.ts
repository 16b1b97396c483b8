import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path/posix';

import { type Export, type Import, parse } from '../support/repository/source.js';

interface File {
  /** A relative specifier is replaced by the path of its file. */
  readonly imports: readonly Import[];
  readonly exports: readonly Export[];
  /** Where the files may be that it names in strings, to run them in a process or a page. */
  readonly scripts: readonly string[];
  /** The comments that have an `@example`. */
  readonly examples: readonly string[];
}

export interface Release {
  readonly files: ReadonlyMap<string, File>;
  /** For each source, the names that a public entry exports from it. `entry` is a key of `exports` in package.json. */
  readonly publicNames: ReadonlyMap<string, ReadonlyMap<string, Export & { readonly entry: string }>>;
}

/** These use memoir in code that they do not import: that of the manual, or of an application. */
const INDIRECT = /^test\/(docs\.slow|nextjs\/example|cluster\/.*|.*\/tutorial|.*\/jetstream-recipe)\.test\.ts$/;

/** The differential tests of 0.5 need Debian's Go libraries, which the gate does not install. */
const UNAVAILABLE = /^test\/differential\//;

const resolve = (path: string, specifier: string): string =>
  specifier.startsWith('.') ? join(dirname(path), specifier).replace(/\.js$/, '.ts') : specifier;

export function readRelease(folder: string): Release {
  const read = (path: string) => readFileSync(join(folder, path), 'utf8');
  const paths = execFileSync('git', ['ls-files', '*.ts'], { cwd: folder, encoding: 'utf8' }).trim().split('\n');
  const files = new Map(paths.map((path) => [path, readFile(path, read(path))]));
  const publicNames = new Map(paths.map((path) => [path, new Map<string, Export & { entry: string }>()]));
  const entries: Record<string, [string]> = JSON.parse(read('tsconfig.json')).compilerOptions.paths;
  for (const [specifier, [target]] of Object.entries(entries)) {
    if (specifier.startsWith('memoir/internal')) continue;
    const path = join(target);
    for (const one of files.get(path)!.exports) {
      const exported = { ...one, entry: specifier.replace('memoir', '.') };
      publicNames.get(path)!.set(one.name, exported);
      const origin = publicNames.get(resolve(path, one.from ?? ''));
      if (origin?.has(one.local) === false) origin.set(one.local, exported);
    }
  }
  return { files, publicNames };
}

function readFile(path: string, text: string): File {
  const { imports, exports, comments } = parse({ path, text });
  const named = text.match(/(?<=')[\w./-]+\.ts(?=')/g) ?? [];
  return {
    imports: imports.map((one) => ({ ...one, specifier: resolve(path, one.specifier) })),
    exports,
    scripts: named.flatMap((name) => [name, join(dirname(path), name)]),
    examples: comments.filter((one) => one.text.includes('@example')).map(({ start, end }) => text.slice(start, end)),
  };
}

/** Whether a test uses memoir, and only by public names. That includes all that it imports or starts. */
export function isPublicTest(test: string, { files, publicNames }: Release): boolean {
  if (UNAVAILABLE.test(test)) return false;
  if (INDIRECT.test(test)) return true;
  let usesMemoir = false;
  const reached = new Set([test]);
  for (const path of reached) {
    const file = files.get(path);
    if (file === undefined) continue;
    if (/^(cli\/)?src\//.test(path)) return false;
    for (const script of file.scripts) reached.add(script);
    for (const { specifier, names, typeOnly } of file.imports) {
      if (typeOnly && !test.endsWith('.test-d.ts')) continue;
      if (/^(memoir|src\/entries)\/internal/.test(specifier)) return false;
      const isEntry = /^(memoir$|memoir\/|src\/entries\/)/.test(specifier);
      // An entry can export a class only as a type.
      const kinds = names.map((name) => publicNames.get(specifier)?.get(name)?.kind);
      const isPublic = kinds.length > 0 && kinds.every((kind) => kind === 'value' || (typeOnly && kind === 'type'));
      if (isEntry || isPublic) usesMemoir = true;
      else reached.add(specifier);
    }
  }
  return usesMemoir;
}

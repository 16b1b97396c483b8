import { posix } from 'node:path';

import { declarations, type Parsed } from '../repository/source.js';

const BANNED_WORDS = ['Revision', 'Version', 'Commit', 'Record', 'Document', 'Util', 'Utils', 'Helper', 'Helpers'];

/** Names in which `Version` is allowed. */
const VERSIONED = /(code|schema|fold|projection|package)Version/i;

/** `export *`, default exports, and re-exports outside the entries. */
export function exportProblems(files: readonly Parsed[], entries: readonly string[]): string[] {
  return files.flatMap((file) =>
    file.exports.flatMap((found) => {
      const at = `${file.path}:${found.line}`;
      if (found.name === '*' || found.local === '*') return [`${at} exports * from ${found.from}`];
      if (found.name === 'default') return [`${at} has a default export`];
      return found.from === undefined || entries.includes(file.path)
        ? []
        : [`${at} passes on ${found.name} from ${found.from}`];
    }),
  );
}

/** Exported names that contain a banned word. */
export function wordProblems(entry: Parsed): string[] {
  return entry.exports.flatMap(({ name, line }) => {
    const words = name.replace(VERSIONED, '').split(/(?=[A-Z][a-z])|_/);
    const banned = words.find((word) => BANNED_WORDS.some((other) => other.toLowerCase() === word.toLowerCase()));
    return banned === undefined ? [] : [`${entry.path}:${line} exports ${name}, with the word ${banned}`];
  });
}

/** Exports of an entry without a description, and public functions and classes without an example. */
export function documentationProblems(entry: Parsed, files: readonly Parsed[]): string[] {
  const byPath = new Map(files.map((file) => [file.path, file]));
  return entry.exports.flatMap(({ name, local, kind, from }) => {
    const path = from === undefined ? entry.path : posix.join(posix.dirname(entry.path), from.replace(/\.js$/, '.ts'));
    const file = byPath.get(path);
    if (file === undefined) return [`${name} comes from ${path}, which is not there`];
    const found = declarations(file).filter((one) => one.name === local);
    if (found.length === 0) return [`${name} is not declared in ${path}`];
    const documented = found.filter((one) => one.doc !== undefined);
    const { doc, line } = documented[0] ?? found[0]!;
    if (!/^\s*\S[^@]*[.:;!?]/.test(doc?.replaceAll('{@link', '') ?? ''))
      return [`${path}:${line} exports ${name} without a sentence that says what it is`];
    if (entry.path.includes('/internal')) return [];
    const needsExample = found.some((one) =>
      /^(TSDeclareFunction|FunctionDeclaration|ClassDeclaration)$/.test(one.type),
    );
    // Users cannot construct a class that is exported as a type.
    if (!needsExample || kind === 'type' || documented.some((one) => one.doc!.includes('@example'))) return [];
    return [`${path}:${line} exports ${name} without an @example`];
  });
}

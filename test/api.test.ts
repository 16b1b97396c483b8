import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { pathToFileURL } from 'node:url';

import { describe, expect, it } from 'vitest';

import { blocksIn, exampleBlocks } from './support/repository/doc-blocks.js';
import { entryFiles, filesIn, root } from './support/repository/repository.js';
import { parse, type Parsed } from './support/repository/source.js';

const entries = entryFiles().map((path) => parse({ path, text: readFileSync(join(root, path), 'utf8') }));

/** The entry that a file imports, by the name of the package or by a relative path. */
function entryOf(importer: Parsed, specifier: string): Parsed | undefined {
  const path = specifier.startsWith('.')
    ? posix.join(posix.dirname(importer.path), specifier).replace(/\.js$/, '.ts')
    : `src/entries/${specifier.replace(/^memoir\/?/, '').replace('/', '-') || 'index'}.ts`;
  return entries.find((entry) => entry.path === path);
}

describe('the public API', () => {
  it.each(entries)('has the same values at run time as in the source of $path', async ({ path, exports }) => {
    const module = (await import(pathToFileURL(join(root, path)).href)) as Record<string, unknown>;
    const values = exports.filter(({ kind }) => kind === 'value').map(({ name }) => name);
    expect(Object.keys(module).toSorted()).toEqual(values.toSorted());
  });

  it('has no two types with the same name, apart from deprecated ones', () => {
    const types = entries.flatMap(({ exports }) => exports).filter((one) => one.kind === 'type' && !one.isDeprecated);
    const ambiguous = types.filter((one) => types.some(({ name, from }) => name === one.name && from !== one.from));
    expect(ambiguous.map(({ name, from }) => `${name} from ${from}`)).toEqual([]);
  });

  it('has no deprecated name that the source, the examples or the documentation import', () => {
    const mentionsEntry = ({ text }: { text: string }) => /entries\/|'memoir/.test(text);
    const code = ['src', 'cli/src', 'examples']
      .flatMap((folder) => filesIn(folder, (path) => path.endsWith('.ts')))
      .filter(mentionsEntry)
      .map(parse);
    const blocks = [...filesIn('docs').flatMap((page) => blocksIn(page)), ...code.flatMap(exampleBlocks)]
      .filter(({ ignored }) => ignored === undefined)
      .map((block) => parse({ path: `${block.name}.ts`, text: block.code }));
    const problems = [...code, ...blocks].flatMap((file) =>
      file.imports.flatMap(({ specifier, names }) =>
        (entryOf(file, specifier)?.exports ?? [])
          .filter(({ name, isDeprecated }) => isDeprecated && names.includes(name))
          .map(({ name }) => `${file.path} imports ${name} from ${specifier}`),
      ),
    );
    expect(problems).toEqual([]);
  });
});

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, describe, expect, it } from 'vitest';

import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { blocksIn, claimsIn, exampleBlocks, instrumented, isRun } from '../../support/repository/doc-blocks.js';
import { filesIn, isUserPage, root } from '../../support/repository/repository.js';
import { expectOutput, runBlocks, type Report } from '../../support/repository/run-doc-blocks.js';
import { parse } from '../../support/repository/source.js';

const documents = filesIn('.', isUserPage);
const sources = filesIn('src', (path) => path.endsWith('.ts')).map(parse);
const blocks = [...documents.flatMap((one) => blocksIn(one)), ...sources.flatMap(exampleBlocks)];
const live = blocks.filter((block) => block.ignored === undefined);
const run = live.filter(isRun);

const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
  readonly exports: Readonly<Record<string, unknown>>;
  readonly peerDependencies: Readonly<Record<string, string>>;
};
const { compilerOptions } = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')) as {
  readonly compilerOptions: { readonly paths: Readonly<Record<string, readonly string[]>> };
};

describe.skipIf(blocks.length === 0)('the code in the documentation', () => {
  const folder = suiteFolder();
  let reports: readonly Report[];

  beforeAll(async () => {
    const paths = Object.fromEntries(
      Object.entries(compilerOptions.paths).map(([name, to]) => [name, to.map((path) => join(root, path))]),
    );
    const options = {
      paths,
      noUnusedLocals: false,
      noUnusedParameters: false,
      typeRoots: [join(root, 'node_modules/@types')],
    };
    const config = { extends: join(root, 'tsconfig.json'), compilerOptions: options, include: ['block-*.ts'] };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
    // The code has the same line numbers as in the document, so that errors name them.
    for (const [i, block] of live.entries())
      writeFileSync(join(folder, `block-${i}.ts`), `${'\n'.repeat(block.line - 1)}${block.code}\nexport {};\n`);
    reports = await runBlocks(folder, run);
  }, 200_000);

  it('compiles, with each block as a separate module', () => {
    const tsc = join(root, 'node_modules/typescript/bin/tsc');
    const { stdout } = spawnSync(process.execPath, [tsc, '-p', folder, '--pretty', 'false'], {
      encoding: 'utf8',
      cwd: folder,
    });
    const problems = stdout.replaceAll(
      /^block-(\d+)\.ts\((\d+),(\d+)\)/gm,
      (_, i: string, line: string, column: string) => {
        return `${live[Number(i)]!.name.replace(/:\d+$/, '')}:${line}:${column}`;
      },
    );
    expect(problems, 'Correct the example, or mark the block as "ts ignore" with a reason.').toBe('');
  });

  it('imports only public entries, peer dependencies, schema libraries and node: modules', () => {
    const known = [
      ...Object.keys(manifest.exports).map((name) => name.replace('.', 'memoir')),
      ...Object.keys(manifest.peerDependencies),
      '@opentelemetry/api',
      'io-ts-types',
      'zod',
      'zod/v3',
      'valibot',
      'arktype',
      'avsc',
      'croner',
      'minisearch',
      'xstate',
    ];
    const problems = live.flatMap((block) =>
      parse({ path: `${block.name}.ts`, text: block.code }).imports.flatMap(({ specifier }) =>
        known.includes(specifier) || specifier.startsWith('node:') ? [] : [`${block.name} imports ${specifier}`],
      ),
    );
    expect(problems, `Examples may import ${known.join(', ')} and node: modules.`).toEqual([]);
  });

  it('has only syntax that Node can strip', () => {
    // `erasableSyntaxOnly` cannot check this, since the blocks are compiled together with the sources of memoir.
    const program = `
      for (const { name, code } of JSON.parse(fs.readFileSync(0, 'utf8'))) {
        try {
          require('node:module').stripTypeScriptTypes(code);
        } catch (error) {
          // An ignored block may be a fragment, which does not parse.
          if (error.code !== 'ERR_INVALID_TYPESCRIPT_SYNTAX') console.log(name, error.message);
        }
      }`;
    const options = { input: JSON.stringify(blocks), encoding: 'utf8' } as const;
    expect(spawnSync(process.execPath, ['--eval', program], options)).toMatchObject({ status: 0, stdout: '' });
  });

  it('imports its own files by the names that Node needs', () => {
    const problems = blocks.filter(({ code }) => /(from|import) '\.[^']*(?<!\.m?ts)'/.test(code));
    expect(
      problems.map(({ name }) => name),
      'End a relative import in ".ts".',
    ).toEqual([]);
  });

  it('has a reason for each block that is not checked', () => {
    const silent = blocks.filter((block) => block.ignored === '').map((block) => block.name);
    expect(silent, 'Write the reason after the language: ```ts ignore it needs a cluster of three').toEqual([]);
  });

  it.each(run)('prints the output in its comments: $name', (block) => {
    expectOutput(block, reports[run.indexOf(block)]!);
  });
});

describe('the parser of documentation', () => {
  const fence = '```';
  const block = (code: string) => blocksIn({ path: 'a.md', text: `${fence}ts\n${code}\n${fence}\n` })[0]!;

  it('finds TypeScript blocks, with their lines, output and reasons to ignore them', () => {
    const text = [
      '# A',
      `${fence}ts`,
      'const a = 1;',
      fence,
      'It prints:',
      `${fence}text`,
      '1',
      fence,
      `${fence}ts ignore needs a cluster`,
      'b();',
      fence,
      `${fence}ts ignore`,
      'c();',
      fence,
      `${fence}sh`,
      'npm test',
      fence,
    ].join('\n');
    expect(blocksIn({ path: 'a.md', text })).toEqual([
      { name: 'a.md:3', line: 3, code: 'const a = 1;\n', output: '1' },
      { name: 'a.md:10', line: 10, code: 'b();\n', ignored: 'needs a cluster' },
      { name: 'a.md:13', line: 13, code: 'c();\n', ignored: '' },
    ]);
  });

  it('joins a continued block to the one before it, with its lines and output', () => {
    const parts = ['ts\na();', 'text\n1', 'ts ignore why\nb();', 'ts continued\nc();', 'text\n2'];
    const text = parts.map((part) => `${fence}${part}\n${fence}\n`).join('');
    const code = `a();${'\n'.repeat(9)}c();\n`;
    expect(blocksIn({ path: 'a.md', text })[0]).toEqual({ name: 'a.md:2', line: 2, code, output: '1\n2' });
  });

  it('finds the examples of a comment, with their lines in the file', () => {
    const text = [
      'const a = 1;',
      '/**',
      ' * Adds.',
      ' *',
      ' * @example',
      ` * ${fence}ts`,
      ' * add(1);',
      ` * ${fence}`,
      ' */',
    ].join('\n');
    expect(exampleBlocks(parse({ path: 'src/a.ts', text }))).toEqual([
      { name: 'src/a.ts:7', line: 7, code: 'add(1);\n' },
    ]);
  });

  it('uses a text block as output only if it follows in the same section', () => {
    const text = `${fence}ts\na();\n${fence}\n\n## Next\n\n${fence}text\nx\n${fence}\n`;
    expect(blocksIn({ path: 'a.md', text })[0]!.output).toBeUndefined();
  });

  it('finds the expected output after a call, also after several lines', () => {
    const code = [
      'console.log(a); // 1',
      "console.log('// no'); ",
      'each((x) => console.log(x)); // 1, then 2',
      'console.log(\n  b,\n); // 3',
      '// console.log(c); // 4',
      'console.log(d, /* 5 */ 6);',
    ].join('\n');
    expect(claimsIn(block(code)).map(({ expected }) => expected)).toEqual(['1', '1, then 2', '3']);
    expect(isRun(block('console.log(1);'))).toBe(false);
    expect(isRun(block('console.log(1); // 1'))).toBe(true);
  });

  it('records the output of each call separately', () => {
    const [first, second] = instrumented(block('console.log(1); // 1\nconsole.log(2); // 2'), 7).split('\n');
    expect(first).toBe('const docs = globalThis.docs[7], console = docs.console; docs.claim(0)(1); // 1');
    expect(second).toBe('docs.claim(1)(2); // 2');
  });
});

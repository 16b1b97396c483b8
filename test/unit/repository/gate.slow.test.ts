// The table of stages in .ci/stages.mjs, against the files of the repository and the projects of Vitest.
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

import { describe, expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

interface Stage {
  readonly name: string;
  readonly covers: readonly string[];
  readonly suites: readonly Readonly<Record<'projects' | 'paths' | 'files', readonly string[]>>[];
}

const run = (command: string, args: readonly string[], input = ''): string =>
  execFileSync(command, args, { cwd: root, encoding: 'utf8', input }).trim();
const plan = (args: readonly string[], input = '') => run(process.execPath, ['.ci/plan.mjs', ...args], input);

const stages = JSON.parse(plan(['table'])) as readonly Stage[];
const suites = stages.flatMap((stage) => stage.suites);
const paths = run('git', ['ls-files', '--cached', '--others', '--exclude-standard']).split('\n');

/** Each test file that Vitest finds, as `project path`. */
function listWithVitest(): Set<string> {
  const output = join(testFolder(), 'files.json');
  run(process.execPath, ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', `--json=${output}`]);
  const found = JSON.parse(readFileSync(output, 'utf8')) as readonly { file: string; projectName: string }[];
  // The name of a browser follows that of its project.
  const projectOf = (name: string) => name.split(' ')[0];
  return new Set(found.map(({ file, projectName }) => `${projectOf(projectName)} ${relative(root, file)}`));
}

describe('the table of stages', () => {
  it('gives every test file to a stage, which runs a project that has the file', () => {
    const listed = listWithVitest();
    const running = suites.flatMap(({ projects, files }) =>
      files.filter((file) => projects.some((project) => listed.has(`${project} ${file}`))),
    );
    const testFiles = paths.filter((path) => /\.test(-d)?\.\w+$/.test(path));
    expect(testFiles).toContain('test/unit/repository/gate.slow.test.ts');
    expect(testFiles.filter((file) => !running.includes(file))).toEqual([]);
  });

  it('names only paths that exist', () => {
    const unused = suites.flatMap((suite) =>
      suite.paths.filter((one) => !suite.files.some((file) => file.startsWith(one))),
    );
    const missing = stages.flatMap(({ covers }) => covers.filter((one) => !paths.some((path) => path.startsWith(one))));
    expect([...unused, ...missing]).toEqual([]);
  });

  it('prints each stage with what it runs', () => {
    const lines = run('.ci/run', ['list']).split('\n');
    const described = lines
      .filter((line) => !line.endsWith('undefined'))
      .flatMap((line) => /^ +(\w+) +\S/.exec(line)?.[1] ?? []);
    expect(described).toEqual(stages.map(({ name }) => name));
  });

  it('refuses an unknown stage', () => {
    const { status, stderr } = spawnSync(process.execPath, ['.ci/plan.mjs', 'names', 'stroage'], { cwd: root });
    expect([status, String(stderr)]).toEqual([2, expect.stringContaining('storage')]);
  });
});

describe('a change', () => {
  const touchedBy = (...changed: readonly string[]) => plan(['touched'], changed.join('\n'));

  it('touches the subject stages that cover its folders', () => {
    expect(touchedBy('src/web/react/new-file.ts')).toBe('web');
    expect(touchedBy('src/web/react/new-file.ts', 'raftd/new-file.go')).toBe('cluster web');
  });

  it('touches the stage of a test file', () => {
    expect(touchedBy('test/integration/tenants/folders.test.ts')).toBe('tenants');
  });

  it('touches no subject stage if the default stages cover it', () => {
    expect(touchedBy('README.md', 'test/unit/repository/layers.test.ts')).toBe('');
  });

  it('touches all subject stages if the table lacks one of its paths', () => {
    expect(touchedBy('README.md', 'src/new-folder/new-file.ts')).toBe(plan(['names', 'subjects']));
  });
});

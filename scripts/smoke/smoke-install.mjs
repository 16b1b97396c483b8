// The part of the smoke test that runs the install commands of the README and the docs as they are written, in a fresh
// clone of the last commit and in empty projects, with the newest npm and pnpm.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';

import { blockIn } from './smoke-tools.mjs';

const NEWEST = { npm: '12.2.3', pnpm: '12.31.0' };

/** The commands in a block of shell code, without their comments. */
function commandsIn(block) {
  return block.split('\n').map((line) => line.replace(/ +#.*/, ''));
}

/** @param smoke `program` is the README's first program */
export function checkInstalling(smoke) {
  const { root, elsewhere, program, check, run, expectOutput } = smoke;
  const [build, install] = commandsIn(blockIn('../README.md', 'To install it', 'sh'));
  const pnpm = commandsIn(blockIn('start/install.md', 'Then add it', 'sh')).find((line) => line.startsWith('pnpm '));
  const managers = join(elsewhere, 'managers');
  const env = { PATH: [join(managers, 'node_modules/.bin'), process.env['PATH']].join(delimiter) };
  const shell = (command, cwd) => run('sh', ['-c', command], cwd, env);
  check(`npm ${NEWEST.npm} and pnpm ${NEWEST.pnpm} install`, () => {
    mkdirSync(managers);
    // pnpm's install script puts its binary in place.
    const manifest = { dependencies: NEWEST, allowScripts: { pnpm: true } };
    writeFileSync(join(managers, 'package.json'), JSON.stringify(manifest));
    run('npm', ['install', '--silent', '--no-audit', '--no-fund'], managers);
    for (const [name, version] of Object.entries(NEWEST)) expectOutput(shell(`${name} --version`, elsewhere), version);
  });

  const clone = join(elsewhere, 'clone');
  check("the README's command builds the tarball in a fresh clone", () => {
    run('git', ['clone', '--quiet', root, clone], elsewhere);
    shell(build, clone);
  });
  for (const [name, command] of Object.entries({ npm: install, pnpm })) {
    check(`the documented command of ${name} installs the library and the command line`, () => {
      const project = join(elsewhere, `with-${name}`);
      mkdirSync(project);
      writeFileSync(join(project, 'package.json'), '{"type":"commonjs"}'); // the default of `npm init`
      writeFileSync(join(project, 'main.mts'), program);
      shell(command.replace('/path/to/memoir', '../clone'), project);
      if (!shell('node main.mts', project).includes('closed')) throw new Error('it printed something else');
      const { version } = JSON.parse(readFileSync(join(clone, 'package.json'), 'utf8'));
      expectOutput(shell('npx --offline memoir --version', project), version);
    });
  }
}

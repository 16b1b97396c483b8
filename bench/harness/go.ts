import { execFileSync, spawnSync } from 'node:child_process';

/**
 * Builds a Go program with the versions in go.mod and go.sum, which Go downloads on first use.
 * @param main the package to build; by default, that in `folder`
 */
export function buildGo(folder: string, program: string, main = '.'): void {
  if (spawnSync('go', ['version']).status !== 0)
    throw new Error(`cannot build ${program}: install Go 1.27 or later, and put go on PATH`);
  execFileSync('go', ['build', '-mod=readonly', '-buildvcs=false', '-o', program, main], {
    cwd: folder,
    env: { ...process.env, CGO_ENABLED: '0', GOWORK: 'off' },
    stdio: ['ignore', 2, 2],
  });
}

/**
 * The versions of Go and of modules, as recorded in a built program.
 * @param modules the paths of the modules, by their names in reports
 */
export function goVersions(program: string, modules: Readonly<Record<string, string>>): Record<string, string> {
  const [head = '', ...lines] = execFileSync('go', ['version', '-m', program], { encoding: 'utf8' }).split('\n');
  const versions: Record<string, string> = { go: head.slice(`${program}: go`.length) };
  for (const [name, path] of Object.entries(modules)) {
    const version = lines.find((line) => line.startsWith(`\tdep\t${path}\t`))?.split('\t')[3];
    if (version === undefined) throw new Error(`${program} is not built with ${path}`);
    versions[name] = version.replace(/^v/, '');
  }
  return versions;
}

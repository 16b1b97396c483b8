// Installs the package in an empty folder, and runs test/integration/windows/folder-life.mjs there. It needs Windows.
// The argument is a tarball; without one, it builds and packs.
import { execFileSync, execSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import manifest from '../../package.json' with { type: 'json' };

const TIMEOUT_MS = 600_000;

if (process.platform !== 'win32') throw new Error(`this test needs Windows, but the system is ${process.platform}`);

const root = join(import.meta.dirname, '../..');
const project = mkdtempSync(join(tmpdir(), 'memoir-windows-'));

/** Runs through a shell, since npm is a batch file on Windows. */
function npm(args, cwd = project) {
  return execSync(`npm ${args} --silent`, { cwd, encoding: 'utf8' }).trim();
}

function install() {
  const tarball = process.argv[2] ?? join(root, npm('pack', root));
  copyFileSync(tarball, join(project, 'memoir.tgz'));
  cpSync(join(root, 'test/integration/windows'), project, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{ "private": true }');
  const peers = ['io-ts', 'fp-ts', 'rxjs'].map((name) => `${name}@${manifest.devDependencies[name]}`);
  npm(`install --prefer-offline --no-audit --no-fund ./memoir.tgz ${peers.join(' ')}`);
}

try {
  install();
  const options = { cwd: project, stdio: 'inherit', timeout: TIMEOUT_MS };
  execFileSync(process.execPath, ['--test-reporter=spec', 'folder-life.mjs'], options);
} finally {
  rmSync(project, { recursive: true, force: true, maxRetries: 5 });
}

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { root } from '../../../support/repository/repository.js';

/** Runs the command with a Go that only prints its version, its environment and its arguments. */
function build(version: string | undefined, ...args: string[]) {
  const PATH = testFolder();
  const script = `#!/bin/sh\necho "go${version} $GOOS $GOARCH $GOWORK $*"`;
  if (version !== undefined) writeFileSync(join(PATH, 'go'), script, { mode: 0o755 });
  return spawnSync(process.execPath, [join(root, 'raftd/build.mjs'), 'build', ...args], {
    env: { PATH },
    encoding: 'utf8',
  });
}

it.each([undefined, '1.19.8'])('names the version of Go that it needs, if it finds %s', (version) => {
  expect(build(version)).toMatchObject({ status: 1, stderr: expect.stringContaining('needs Go 1.27') });
});

it('builds the pinned modules for a target', () => {
  const { stdout } = build('1.27.0', '--target', 'windows/arm64', '--out', '/raftd.exe');
  expect(stdout).toMatch(/windows arm64 off build -mod=readonly .* -o \/raftd.exe/);
});

it("refuses to overwrite the host's raftd with one cross-compiled by --target", () => {
  expect(build('1.27.0', '--target', 'windows/arm64')).toMatchObject({ status: 2, stdout: '' });
});

it('builds with --unless-prebuilt if no prebuilt raftd is installed', () => {
  expect(build('1.27.0', '--unless-prebuilt').stdout).toContain('build -mod=readonly');
});

it('lets a later Go switch to the tested one', () => {
  const { stdout, stderr } = build('$(v=${GOTOOLCHAIN:-go1.28.0}; echo ${v#go})');
  expect([stdout, stderr]).toEqual([expect.stringMatching(/^go1\.27\.\d+ .* build .* -trimpath -o /), '']);
});

it('builds with a later Go that cannot switch, and says so', () => {
  const { stdout, stderr } = build('1.28.0');
  expect(stdout).toMatch(/^go1\.28\.0 .* build .* -tags=untested_go_version /);
  expect(stderr).toContain('not tested');
});

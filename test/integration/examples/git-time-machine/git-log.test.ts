import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, describe, expect, it, vi } from 'vitest';

import { logArguments, readCommits } from '../../../../examples/git-time-machine/git-log.js';
import { openRepository, readLine, resolveCommit } from '../../../../examples/git-time-machine/git-repository.js';
import { runGit, streamGit } from '../../../../examples/git-time-machine/git.js';
import { LogParser } from '../../../../examples/git-time-machine/log-parser.js';
import { bigRepository } from '../../../support/git/git-big-repository.js';
import { FastImport, git, initRepository } from '../../../support/git/git-fast-import.js';
import { fixtureRepository } from '../../../support/git/git-fixture.js';
import { gitFolders } from '../../../support/git/git-folders.js';
import { collect } from '../../../support/async/async-iterables.js';
import { expectTreesOf } from '../../../support/git/git-tree-fold.js';

const folder = gitFolders();

/** Changes every setting of git that could affect its output. */
const UNUSUAL_CONFIG = `
[core]
  abbrev = 4
  quotePath = false
  attributesFile = FOLDER/attributes
[color]
  ui = always
[diff]
  external = touch FOLDER/executed
  ignoreSubmodules = all
  noPrefix = true
  orderFile = FOLDER/no-such-file
  relative = true
  renames = copies
  submodule = log
[diff "shout"]
  textconv = touch FOLDER/executed
[format]
  pretty = oneline
[i18n]
  logOutputEncoding = UTF-16
[log]
  abbrevCommit = true
  date = relative
  decorate = full
  diffMerges = combined
  follow = true
  mailmap = true
  showRoot = false
  showSignature = true
[notes]
  displayRef = refs/notes/*
[alias]
  log = !false
`;

const common = { authored: '1700000000 +0000', message: 'x\n' };

beforeAll(async () => {
  await fixtureRepository(folder('odd'));
});

describe('the tree built from the changes up to each commit', () => {
  it('equals `git ls-tree` for the fixture repository', async () => {
    const commits = await expectTreesOf(folder('odd'));
    expect(commits).toHaveLength(15);
    expect(commits.filter((commit) => commit.changes.length === 0)).toHaveLength(1);
    expect(commits.some((commit) => commit.parents.length === 3)).toBe(true);
  });

  it('equals `git ls-tree` for a bare repository with another core.quotePath', async () => {
    await fixtureRepository(folder('bare.git'), '--bare');
    git(folder('bare.git'), 'config', 'core.quotePath', 'off');
    await expectTreesOf(folder('bare.git'));
  });

  it('equals `git ls-tree` for a repository with SHA-256 ids', async () => {
    await fixtureRepository(folder('sha256'), '--object-format=sha256');
    const commits = await expectTreesOf(folder('sha256'));
    expect(commits[0]?.id).toHaveLength(64);
  });

  it('equals `git ls-tree` for a shallow clone', async () => {
    git('.', 'clone', '--quiet', '--no-checkout', '--depth=4', `file://${folder('odd')}`, folder('shallow'));
    const commits = await expectTreesOf(folder('shallow'));
    expect(commits.map((commit) => commit.parents.length)).toEqual([0, 3, 1, 1]);
  });

  it('equals `git ls-tree` for this repository', async (context) => {
    try {
      git(import.meta.dirname, 'rev-parse', '--verify', 'HEAD');
    } catch {
      context.skip('this checkout has no git history');
    }
    const top = git(import.meta.dirname, 'rev-parse', '--show-toplevel')
      .toString()
      .trimEnd();
    const commits = await expectTreesOf(top, { isChecked: (i) => i % 10 === 0 });
    expect(commits.at(-1)?.id).toBe(git(top, 'rev-parse', 'HEAD').toString().trim());
  });

  it('equals `git ls-tree` for a long history with merges', async () => {
    await bigRepository(folder('big.git'), { commits: 1000, changes: 6500 });
    const commits = await expectTreesOf(folder('big.git'), { isChecked: (i) => i % 50 === 49 });
    expect(commits).toHaveLength(1000);
    expect(commits.reduce((sum, { changes }) => sum + changes.length, 0)).toBe(6500);
    const line = await collect(readLine(await openRepository(folder('big.git')), 'HEAD'));
    expect(line.reverse()).toEqual(commits.map(({ id }) => id));
  });

  it('equals `git ls-tree` for a tree with a file mode that only old versions of git wrote', async () => {
    initRepository(folder('modes'));
    const blob = git(folder('modes'), 'hash-object', '-w', '/dev/null').toString().trim();
    writeFileSync(folder('tree'), Buffer.concat([Buffer.from('100664 a\0'), Buffer.from(blob, 'hex')]));
    const tree = git(folder('modes'), 'hash-object', '-w', '-t', 'tree', '--literally', folder('tree'));
    const identity = ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.com'];
    const commit = git(folder('modes'), ...identity, 'commit-tree', '-m', 'Old', tree.toString().trim());
    git(folder('modes'), 'update-ref', 'HEAD', commit.toString().trim());
    const [only] = await expectTreesOf(folder('modes'));
    expect(only?.changes).toMatchObject([{ path: 'a', mode: '100644' }]);
  });
});

describe('readCommits', () => {
  it('parses output in chunks of any size', async () => {
    const repository = await openRepository(folder('odd'));
    const whole = await collect(readCommits(repository));
    const output = await runGit(folder('odd'), logArguments(undefined, await resolveCommit(repository, 'HEAD'), true));
    for (const length of [1, 2, 7, 1000]) {
      const parser = new LogParser();
      const commits = [];
      for (let at = 0; at < output.length; at += length) commits.push(...parser.push(output.subarray(at, at + length)));
      expect([...commits, ...parser.end()]).toEqual(whole);
    }
  });

  it('returns the numbers of added and deleted lines, except for binary files or if `lines` is false', async () => {
    const repository = await openRepository(folder('odd'));
    const counted = await collect(readCommits(repository));
    const lines = counted.map(({ changes }) => changes.map((change) => [change.path, change.lines]));
    expect(lines[2]).toEqual([
      ['README.md', { added: 1, deleted: 0 }],
      ['bin/run', { added: 1, deleted: 0 }],
      ['image.png', undefined],
      ['src/main.ts', { added: 1, deleted: 0 }],
    ]);
    expect(lines[6]).toEqual([
      ['README.md', { added: 0, deleted: 0 }],
      ['bin/run', { added: 0, deleted: 0 }],
    ]);
    const bare = counted.map((commit) => ({
      ...commit,
      changes: commit.changes.map(({ kind, path, mode, blob }) => ({ kind, path, mode, blob })),
    }));
    expect(await collect(readCommits(repository, { lines: false }))).toEqual(bare);
  });

  it('decodes texts in other encodings, and returns dates unchanged', async () => {
    const commits = await collect(readCommits(await openRepository(folder('odd'))));
    expect(commits[14]).toMatchObject({
      author: { name: 'André Weil', email: 'andré@example.com' },
      subject: "Un café, s'il vous plaît on two lines",
    });
    expect(commits[2]).toMatchObject({ author: { name: '\ufffd\ufffd', email: '' }, subject: '' });
    expect(commits[11]!.committedAt).toBeLessThan(commits[0]!.committedAt);
    expect(commits[13]!.committedAt).toBe(4_070_908_800);
  });

  it('reads the commits between two revisions', async () => {
    const repository = await openRepository(folder('odd'));
    const all = await collect(readCommits(repository));
    expect(await collect(readCommits(repository, { from: all[3]!.id, to: 'HEAD~2' }))).toEqual(all.slice(4, 13));
    expect(await collect(readCommits(repository, { from: 'main' }))).toEqual([]);
    const side = await collect(readCommits(repository, { to: 'side' }));
    expect(side.slice(0, -1)).toEqual(all.slice(0, 11));
  });

  it('fails with HistoryDiverged if `from` is not a first-parent ancestor of `to`', async () => {
    const repository = await openRepository(folder('odd'));
    for (const [from, to] of [
      ['side', 'main'],
      ['main', 'side'],
      ['main', 'main~1'],
    ] as const) {
      await expect(collect(readCommits(repository, { from, to }))).rejects.toMatchObject({ code: 'HistoryDiverged' });
    }
  });

  it('fails with HistoryDiverged if `from` was merged as a second parent', async () => {
    initRepository(folder('foxtrot'));
    const repository = new FastImport(folder('foxtrot'));
    const root = await repository.commit({ ...common, parents: [], edits: [{ put: 'a', content: 'a' }] });
    const old = await repository.commit({ ...common, parents: [root], edits: [{ put: 'b', content: 'b' }] });
    const other = await repository.commit({ ...common, parents: [root], edits: [{ put: 'c', content: 'c' }] });
    await repository.commit({ ...common, parents: [other, old], edits: [{ put: 'b', content: 'b' }] });
    await repository.close();
    const commits = readCommits(await openRepository(folder('foxtrot')), { from: 'main^2' });
    await expect(collect(commits)).rejects.toMatchObject({ code: 'HistoryDiverged' });
    await expectTreesOf(folder('foxtrot'));
  });

  it('ends the git process if the reader stops early', async () => {
    for await (const commit of readCommits(await openRepository(folder('odd')))) {
      expect(commit.parents).toEqual([]);
      break;
    }
    for await (const chunk of streamGit(folder('odd'), ['cat-file', '--batch-all-objects', '--batch'])) {
      expect(chunk.length).toBeGreaterThan(0);
      break;
    }
  });

  it('requests no file contents from the remote of a partial clone', async () => {
    git(folder('odd'), 'config', 'uploadpack.allowFilter', 'true');
    const url = `file://${folder('odd')}`;
    git('.', 'clone', '--quiet', '--bare', '--filter=blob:none', url, folder('partial'));
    expect(await openRepository(folder('odd'))).toMatchObject({ partial: false });
    expect(await openRepository(folder('partial'))).toMatchObject({ partial: true });
    git(folder('partial'), 'config', 'remote.origin.url', folder('gone'));
    const commits = await expectTreesOf(folder('partial'));
    expect(commits.flatMap(({ changes }) => changes).every(({ lines }) => lines === undefined)).toBe(true);
  });
});

describe('the result of readCommits', () => {
  it('does not depend on the configuration of the user', async () => {
    const path = join(folder('odd'), 'odd');
    mkdirSync(path, { recursive: true });
    const repository = await openRepository(path);
    const before = await collect(readCommits(repository));
    writeFileSync(folder('gitconfig'), UNUSUAL_CONFIG.replaceAll('FOLDER', folder('.')));
    writeFileSync(folder('attributes'), '* diff=shout\n');
    vi.stubEnv('GIT_CONFIG_GLOBAL', folder('gitconfig'));
    try {
      expect(await collect(readCommits(repository))).toEqual(before);
      expect(await openRepository(path)).toEqual({ ...repository, quotePath: false });
      expect(existsSync(folder('executed'))).toBe(false);
    } finally {
      vi.stubEnv('GIT_CONFIG_GLOBAL', '/dev/null');
    }
  });

  it('does not depend on signatures and log.showSignature', async () => {
    initRepository(folder('signed'));
    git(folder('signed'), 'config', 'log.showSignature', 'true');
    const tree = git(folder('signed'), 'hash-object', '-w', '-t', 'tree', '/dev/null').toString().trim();
    const ada = 'Ada <ada@example.com> 1700000000 +0000';
    const signature = '-----BEGIN PGP SIGNATURE-----\n \n none\n -----END PGP SIGNATURE-----';
    writeFileSync(folder('commit'), `tree ${tree}\nauthor ${ada}\ncommitter ${ada}\ngpgsig ${signature}\n\nSigned\n`);
    const commit = git(folder('signed'), 'hash-object', '-w', '-t', 'commit', folder('commit')).toString().trim();
    git(folder('signed'), 'update-ref', 'HEAD', commit);
    const [only] = await expectTreesOf(folder('signed'));
    expect(only).toMatchObject({ id: commit, subject: 'Signed', changes: [] });
  });

  it('does not depend on environment variables for another repository, such as hooks have', async () => {
    const path = join(folder('odd'), 'odd');
    git(path, 'config', 'core.quotePath', 'off');
    const repository = await openRepository(path);
    const before = await collect(readCommits(repository));
    initRepository(folder('elsewhere'));
    const misleading = {
      GIT_DIR: join(folder('elsewhere'), '.git'),
      GIT_COMMON_DIR: join(folder('elsewhere'), '.git'),
      GIT_WORK_TREE: folder('elsewhere'),
      GIT_OBJECT_DIRECTORY: folder('elsewhere'),
      GIT_INDEX_FILE: folder('elsewhere'),
      GIT_CONFIG: '/dev/null',
      LC_ALL: 'de_DE.UTF-8',
      LANGUAGE: 'de',
    };
    for (const [name, value] of Object.entries(misleading)) vi.stubEnv(name, value);
    try {
      expect(await openRepository(path)).toEqual({ ...repository, quotePath: false, prefix: 'odd/' });
      expect(await collect(readCommits(repository))).toEqual(before);
    } finally {
      for (const name of Object.keys(misleading)) vi.stubEnv(name, name === 'LC_ALL' ? 'C' : undefined);
    }
  });
});

import { writeFileSync } from 'node:fs';

import { expect, it } from 'vitest';

import { readCommits } from '../../../../examples/git-time-machine/git-log.js';
import { openRepository } from '../../../../examples/git-time-machine/git-repository.js';
import { loadRecordedHistory, RECORDED_HISTORY } from '../../../../examples/git-time-machine/recorded-history.js';
import { fixtureRepository } from '../../../support/git/git-fixture.js';
import { gitFolders } from '../../../support/git/git-folders.js';
import { collect } from '../../../support/async/async-iterables.js';

const folder = gitFolders();

it('the recorded history equals the history of the fixture repository as read from git', async () => {
  await fixtureRepository(folder('odd'));
  const commits = await collect(readCommits(await openRepository(folder('odd'))));
  if (process.env['UPDATE_RECORDED'] !== undefined) {
    // Some paths contain invisible characters, so all that are not ASCII are escaped.
    const json = JSON.stringify(commits, undefined, 2).replaceAll(
      /[\x7f-\uffff]/g,
      (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`,
    );
    writeFileSync(RECORDED_HISTORY, `${json}\n`);
  }
  expect(loadRecordedHistory(), 'run this test with UPDATE_RECORDED=1, then npm run format').toEqual(commits);
});

// What happens when a folder of an earlier release is continued in a newer format.
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { planRelease, type LogPlan } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { raisesFormat } from '../../../src/storage/file/segments/next-segment.js';
import { parseSegmentHeader } from '../../../src/storage/file/segments/segment-header.js';
import { Segment } from '../../../src/storage/file/segments/segment.js';
import { definitions, openFolder, write } from '../../compatibility/golden/generators/releases/release.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

/** 0.14 under a supervisor begins a new folder in the same format as 0.13, without packed entries. */
const UNPACKED = 'release-1f6edc7/avro/segments';
const PACKED = 'release-bb1e1b1/avro/segments';

function copyOf(name: string): string {
  const dir = testFolder();
  cpSync(join(root, 'test/compatibility/golden', name), dir, { recursive: true });
  return dir;
}

function newestSegmentIn(dir: string): Segment {
  const name = readdirSync(dir).findLast((one) => one.startsWith('log-'))!;
  return new Segment(parseSegmentHeader(readFileSync(join(dir, name))));
}

const plan = (log: LogPlan) => planRelease({ ...definitions, log });

it.each([UNPACKED, PACKED])('plans a safe deploy if the previous version reads the next format: %s', async (name) => {
  const log = fileLog({ dir: copyOf(name) });
  expect(await plan(log)).toMatchObject({ problems: [], changes: [], goingBack: 'safe', overlapping: 'safe' });
});

it.each([
  [UNPACKED, 9, true],
  [UNPACKED, 10, false],
  [PACKED, 9, false],
])('%s gets a format that is new to a version with the formats up to %i: %s', (name, knownFormat, expected) => {
  expect(raisesFormat(newestSegmentIn(copyOf(name)), knownFormat)).toBe(expected);
});

it('plans an unsafe deploy if the previous version refuses the next format', async () => {
  const log = fileLog({ dir: copyOf(PACKED) });
  const follow = async () => Object.defineProperty(await log.follow(), 'raisesFormat', { value: true });
  expect(await plan({ ...log, follow })).toMatchObject({
    goingBack: 'unsafe',
    changes: [{ description: 'continues the folder in a newer format' }],
  });
});

it('keeps the older format in a backup, until a writer has continued the folder', async () => {
  const dir = copyOf(UNPACKED);
  const backup = join(testFolder(), 'backup');
  await fileLog({ dir }).updateBackup(backup);
  expect(newestSegmentIn(backup).header.isPacked).toBeUndefined();
  await using store = await openFolder(dir, avro);
  await write(store, 1);
  expect(newestSegmentIn(dir).header.isPacked).toBe(true);
});

import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { json } from 'memoir';
import { avro } from 'memoir/avro';
import { sharedLog } from 'memoir/log/shared';
import { describe, expect, it } from 'vitest';

import { nodeHost } from '../../../src/storage/file/host/node-host.js';
import { BackupWriter } from '../../../src/storage/s3/backup-writer.js';
import { downloadBackup } from '../../../src/storage/s3/download.js';
import { restoredMedium, type SavedMedium } from '../../compatibility/golden/generators/releases/make-followers.js';
import {
  applyEntries,
  createMachine,
  describeStore,
  folders,
  openFolder,
  openLog,
  write,
} from '../../compatibility/golden/generators/releases/release.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { MemoryBucket } from '../../support/logs/memory-bucket.js';
import { root } from '../../support/repository/repository.js';

const golden = join(root, 'test/compatibility/golden');
const releases = readdirSync(golden).filter((name) => name.startsWith('release-'));

const temporary = suiteFolder();

const inBothCodecs = (names: readonly string[]) =>
  names.flatMap((release) => [avro, json].map((codec) => ({ release, codec })));

/** Compares a store with the file that describes it, writes to it, and opens it again. */
async function expectWhole(open: () => ReturnType<typeof openLog>, description: string): Promise<void> {
  const store = await open();
  expect(await describeStore(store)).toBe(readFileSync(description, 'utf8'));
  store.check();
  const { head } = store;
  const id = (await store.batch(head)).id!;
  expect(await store.transact(() => undefined, { id })).toMatchObject({ repeated: true, offset: head });
  await write(store, 2);
  await store.saveSnapshot();
  await write(store, 1);
  const written = await describeStore(store);
  await store.close();

  const again = await open();
  expect(await describeStore(again)).toBe(written);
  again.check();
  await again.close();
}

describe.each(inBothCodecs(releases))('data of $release, encoded as $codec.name', ({ release, codec }) => {
  const dir = join(golden, release, codec.name);

  it.each(Object.keys(folders))('is read completely and can be written to: %s', async (name) => {
    const copy = join(temporary, release, codec.name, name);
    cpSync(join(dir, name), copy, { recursive: true });
    await expectWhole(() => openFolder(copy, codec), join(dir, `${name}.txt`));
  });

  it('is restored into a state machine, which gives the same answers', async () => {
    const machine = createMachine(codec);
    await machine.restore(new Uint8Array(readFileSync(join(dir, 'machine.avro'))));
    expect(applyEntries(machine)).toBe(readFileSync(join(dir, 'machine.txt'), 'utf8'));
  });
});

// The folders of releases before 0.13 have neither.
describe.each(inBothCodecs(releases.filter((name) => existsSync(join(golden, name, 'json/s3')))))(
  'remote data of $release, encoded as $codec.name',
  ({ release, codec }) => {
    const dir = join(golden, release, codec.name);

    it('are read completely from a shared log, which can be written to', async () => {
      const medium = restoredMedium(JSON.parse(readFileSync(join(dir, 'shared-log.json'), 'utf8')) as SavedMedium);
      const open = () => openLog(sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', codec }));
      await expectWhole(open, join(dir, 'shared-log.txt'));
    });

    it('are restored completely from a backup in S3, which can be continued', async () => {
      const keys = ['head.json.gz', ...readdirSync(join(dir, 's3/data')).map((name) => `data/${name}`)];
      const bucket = new MemoryBucket(new Map(keys.map((key) => [key, readFileSync(join(dir, 's3', key))])));
      const host = nodeHost();
      const onWarning = (warning: Error) => expect.unreachable(warning.message);
      const first = join(temporary, `${release}-${codec.name}-first`);
      await downloadBackup(host, bucket, first, {});
      await expectWhole(() => openFolder(first, codec), join(dir, 's3.txt'));

      await new BackupWriter({ host, dir: first, store: bucket, now: Date.now, onWarning }).update();
      const second = join(temporary, `${release}-${codec.name}-second`);
      await downloadBackup(host, bucket, second, {});
      await using original = await openFolder(first, codec);
      await using restored = await openFolder(second, codec);
      expect(await describeStore(restored)).toBe(await describeStore(original));
    });
  },
);

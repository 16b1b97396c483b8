import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { json } from 'memoir';
import { avro } from 'memoir/avro';
import { describe, expect, it } from 'vitest';

import {
  applyEntries,
  createMachine,
  describeStore,
  folders,
  openFolder,
  write,
} from '../../compatibility/golden/generators/releases/release.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

const golden = join(root, 'test/compatibility/golden');
const releases = readdirSync(golden).filter((name) => name.startsWith('release-'));

const temporary = suiteFolder();

describe.each(releases.flatMap((release) => [avro, json].map((codec) => ({ release, codec }))))(
  'data of $release, encoded as $codec.name',
  ({ release, codec }) => {
    const dir = join(golden, release, codec.name);

    it.each(Object.keys(folders))('is read completely and can be written to: %s', async (name) => {
      const copy = join(temporary, release, codec.name, name);
      cpSync(join(dir, name), copy, { recursive: true });
      const store = await openFolder(copy, codec);
      expect(describeStore(store)).toBe(readFileSync(join(dir, `${name}.txt`), 'utf8'));
      store.check();
      const { head } = store;
      const id = store.batch(head).id!;
      expect(await store.transact(() => undefined, { id })).toMatchObject({ repeated: true, offset: head });
      await write(store, 2);
      await store.saveSnapshot();
      await write(store, 1);
      const written = describeStore(store);
      await store.close();

      const again = await openFolder(copy, codec);
      expect(describeStore(again)).toBe(written);
      again.check();
      await again.close();
    });

    it('is restored into a state machine, which gives the same answers', async () => {
      const machine = createMachine(codec);
      await machine.restore(new Uint8Array(readFileSync(join(dir, 'machine.avro'))));
      expect(applyEntries(machine)).toBe(readFileSync(join(dir, 'machine.txt'), 'utf8'));
    });
  },
);

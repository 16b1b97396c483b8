import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { avro } from '../../../src/entries/avro.js';
import { effects, event, json, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { first, second } from '../../compatibility/golden/generators/formats/three-releases.js';
import { dataIn, openRelease, releaseFolder, rowsOf } from '../../support/stores/releases.js';
import { root } from '../../support/repository/repository.js';
import type { Row, Store } from '../../random/model/harness/store-types.js';

const folders = ['releases-50a5953', 'releases-6', 'releases-7', 'releases-81871ed'];
const cases = folders.flatMap((folder) =>
  [avro, json].flatMap((codec) => [true, false].map((hasSnapshot) => ({ folder, codec, hasSnapshot }))),
);

/** What the releases with a step no longer define. */
const retired = ['tasks.tel', 'tasks.note', 'tasks.old', 'Paid', 'Settled'];

function copiedLog({ folder, codec, hasSnapshot }: (typeof cases)[number]) {
  const { dir } = releaseFolder();
  cpSync(join(root, 'test/compatibility/golden', folder, codec.name), dir, { recursive: true });
  if (!hasSnapshot) for (const file of readdirSync(dir)) if (file.startsWith('snapshot')) rmSync(join(dir, file));
  return fileLog({ dir, codec });
}

describe.each(cases)('$folder with rows as $codec.name, with its snapshot: $hasSnapshot', (stored) => {
  it('has all rows and events, and can still be opened by its first release', async () => {
    const log = copiedLog(stored);
    const store = await openRelease(second, log);
    expect(rowsOf('tasks')(store)).toEqual([
      { id: 'a', phone: 'tel of a', level: 1 },
      { id: 'b', phone: 'phone of b', level: 2, note: 'kept' },
    ]);
    expect(await dataIn('s')(store)).toEqual([{ sum: 1 }]);
    await store.close();
    await using older = await openRelease(first, log);
    expect(rowsOf('jobs')(older)).toEqual([
      { id: 'a', tel: 'tel of a' },
      { id: 'b', tel: 'phone of b' },
    ]);
  });

  it('gives a migration step the fields that it reads, under either name', async () => {
    const Task = t.strict({ id: t.string, both: t.string });
    const tasks = table(Task, { primaryKey: 'id', aliases: ['jobs'] });
    const migrate = { tasks: { 2: ({ id, tel, phone }: Row) => ({ id, both: tel ?? phone ?? '' }) } };
    await using store = await openRelease(
      { tables: { tasks }, migrate, retired, drop: ['tasks.level'] },
      copiedLog(stored),
    );
    expect(rowsOf('tasks')(store).map(({ both }) => both)).toEqual(['tel of a', 'phone of b']);
  });
});

it("an existing migration step that spreads a row sees removed fields, but not its release's defaults", async () => {
  const Task = t.strict({ id: t.string, level: t.Int, seen: t.string });
  const tasks = table(Task, { primaryKey: 'id', aliases: ['jobs'], fields: { level: { default: 100 } } });
  const step = (row: Row) => {
    const { id, level = 1, note = '-' } = { ...row };
    return { id, level: 100 * Number(level), seen: note };
  };
  await using store = await openRelease(
    { tables: { tasks }, migrate: { tasks: { 2: step } }, retired, drop: ['tasks.phone'] },
    copiedLog({ folder: 'releases-50a5953', codec: json, hasSnapshot: false }),
  );
  expect(rowsOf('tasks')(store)).toEqual([
    { id: 'a', level: 100, seen: '-' },
    { id: 'b', level: 200, seen: 'kept' },
  ]);
});

it('converts and erases a delivery that a snapshot of 50a5953 has under a former name', async () => {
  const { dir, run, bytes } = releaseFolder();
  cpSync(join(root, 'test/compatibility/golden/deliveries-50a5953'), dir, { recursive: true });
  const personal = { table: 'users', key: 'who', fields: { to: 'gone' } } as const;
  const Invited = event(t.strict({ who: t.string, to: t.string }), { fields: { to: { aliases: ['mail'] } }, personal });
  const on = { Invited: () => Promise.reject(new Error('down')) };
  const release = {
    tables: { users: table(t.strict({ id: t.string }), { primaryKey: 'id' }) },
    events: { Invited },
    effects: [effects({ name: 'mail', events: { Invited }, on, retry: { firstMs: 100_000 } })],
    onError: () => undefined,
  };
  const due = (store: Store) => Array.from(store.effects.due(), (one) => one.event);
  expect(await run(release, due)).toMatchObject([{ data: { to: 'ada@example.org' } }]);
  await run(release, (store) => store.erase({ table: 'users', key: 'u1' }));
  expect(bytes()).not.toContain('ada@');
});

import * as t from 'io-ts';
import { effects, openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { replay } from 'memoir/replay';
import { expect, it, onTestFinished } from 'vitest';

import { eventually } from '../../test/support/async/eventually.js';
import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { command, commands, events, recordedShop, sender, tables } from '../../test/support/servers/recorded-shop.js';
import { memoir, memoirIn, valuesIn } from './support/memoir.js';
import * as next from './support/next-shop.js';
import { modulePath } from './support/recorded-store.js';
import * as tasks from './support/task-store.js';

const DAY_MS = 86_400_000;

/** A running program with two commands of three days ago, and four of now. */
async function runningShop(options: object = {}) {
  const dir = testFolder();
  let now = Date.now() - 3 * DAY_MS;
  const log = fileLog({ dir });
  const store = await openStore({ tables, events, log, clock: () => now, clockJumpMax: Infinity, ...options });
  onTestFinished(() => store.close());
  const send = sender(store);
  await send('open', 'a');
  await send('add', { id: 'a', amount: 5 });
  now += 3 * DAY_MS;
  await send('add', { id: 'a', amount: 1 });
  await send('statement', 'a');
  await send('order', 'tea');
  await send('open', 'b\u009b');
  return { dir, store };
}

it('replays the commands since yesterday while their program runs', async () => {
  const { dir } = await runningShop();
  const lines: string[] = [];
  const args = ['replay', dir, '--definitions', modulePath];
  const ended = await memoirIn({ onProgress: (line) => lines.push(line) }, ...args, '--from', 'yesterday', '--json');
  expect(ended).toMatchObject({ code: 0, err: '' });
  expect(valuesIn(ended)).toMatchObject([{ verdict: 'same', from: 3, to: 6, counts: { replayed: 4 } }]);
  expect(lines.join()).toContain('of 4 batches');
  expect(await memoir(...args, '--from', '7')).toMatchObject({ code: 9, err: expect.stringContaining('nothing was') });
  expect(await memoir('replay', dir, '--definitions', tasks.modulePath)).toMatchObject({ code: 2 });
});

it('prints only what the handlers of a release with other definitions do differently', async () => {
  const { dir } = await runningShop();
  const { code, out, err } = await memoir('replay', dir, '--definitions', next.modulePath, '--from', '2');
  expect({ code, err }).toEqual({ code: 8, err: 'memoir: this release does not do what the log has recorded\n' });
  expect(out).toContain('commands  5 replayed, 1 different, 0 merged');
  expect(out).toContain('update accounts "b\\u009b"  level: 1 → 2');
  expect(out).toContain('Not tested\n  rename: the range has no input for it');
  expect(out).not.toContain('plans');
  const rest = await memoir('replay', dir, '--definitions', next.modulePath, '--from', '2', '--exclude', '5', '6');
  expect(rest).toMatchObject({ code: 0, out: expect.stringContaining('3 replayed, 0 different, 2 merged') });
});

it('reaches the state of a folder with its deliveries and generated ids', async () => {
  const mail = effects({ name: 'mail', events, on: { Added: () => Promise.resolve() } });
  const { store } = await runningShop({
    effects: [mail],
    environment: 'test',
    stateHash: true,
    streamsAsState: ['a'],
    retain: 'all',
    keep: { batches: 2 },
  });
  await eventually(() => expect(store.head).toBeGreaterThan(6));
  using onto = await store.fork({ at: 0 });
  const { verdict, to } = await replay(store, { onto, commands });
  expect([verdict, onto.stateHash()]).toEqual(['same', store.stateHash(to)]);
});

it('replays a range that contains a data upgrade and a new projection', async () => {
  const { dir, store } = await runningShop();
  await store.close();
  const { commands: _commands, modulePath: _path, ...definitions } = next;
  await using upgraded = await openStore({ ...definitions, log: fileLog({ dir }) });
  const ended = await memoir('replay', dir, '--definitions', next.modulePath, '--from', '6', '--json');
  expect(valuesIn(ended)).toMatchObject([
    { to: upgraded.head, counts: { different: 1, differentBatches: 0, rows: 3 } },
  ]);
});

it('exits with 9 if a handler needs an unrecorded user field, and reports compacted batches', async () => {
  const dir = testFolder();
  const { store, send } = recordedShop({}, { record: true });
  for (const name of ['open', 'rename', 'hold']) await send(name, 'a');
  store.compact(2);
  await (await store.fork()).save(fileLog({ dir }));
  const { code, out, err } = await memoir('replay', dir, '--definitions', modulePath, '--from', '1970-01-01');
  expect({ code, err }).toEqual({ code: 9, err: expect.stringContaining('record.user') });
  expect(out).toContain('batches 1 to 1, which the log no longer has');
});

it('prints the corrections that a later command overwrites', async () => {
  const dir = testFolder();
  const open = command(t.string, (tx, id) => tx.accounts.insert({ id, owner: 'clerk', balance: 0 }), { allow: true });
  const { store, send } = recordedShop({}, { commands: { ...commands, open } });
  for (const name of ['open', 'rename']) for (const id of ['a', 'b']) await send(name, id);
  await (await store.fork()).save(fileLog({ dir }));
  const { out } = await memoir('replay', dir, '--definitions', modulePath, '--limit', '1');
  expect(out).toContain('none is listed)\n  3  rename: update accounts "a"  owner: "ada" → "clerk"\n  and 1 more\n');
});

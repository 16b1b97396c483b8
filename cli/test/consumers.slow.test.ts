import { openControlSocket } from 'memoir/control';
import { firstValueFrom, retry } from 'rxjs';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, valuesIn } from './support/memoir.js';
import { openTasks, writeTasks } from './support/task-store.js';

const BILLING = { name: 'billing', from: 1 };

/** A folder with three batches, of which billing has acknowledged none. */
async function folder() {
  const dir = testFolder();
  await writeTasks(dir, { environment: 'test' });
  await using store = await openTasks(dir, { environment: 'test' });
  store.changes(BILLING).subscribe().unsubscribe();
  return { dir, consumers: (...args: string[]) => memoir('consumers', dir, ...args) };
}

it('lists and moves the consumers of a folder', async () => {
  const { dir, consumers } = await folder();
  expect((await consumers('seek', 'billing', '--after', 'latest', '--dry-run')).out).toBe(
    'billing moves from offset 0 to 3\nskips 3 batches, 1 to 3\nthis was a dry run: nothing has changed\n',
  );
  expect((await consumers()).out).toMatch(/^name +status +offset +lag +age\nbilling +held +0 +3 +\d+ d\n$/);
  await consumers('seek', 'billing', '--after', '2026-03-02');
  expect((await consumers('seek', 'billing', '--after', '2')).out).toContain('skips nothing\nrepeats batch 3');
  await using store = await openTasks(dir, { environment: 'test' });
  const message = await firstValueFrom(store.changes(BILLING));
  message.ack();
  expect(message.offset).toBe(3);
});

it('removes a consumer, and reports the batches that it had not read', async () => {
  const { consumers } = await folder();
  expect((await consumers('remove', 'billing', '--dry-run')).out).toContain('it begins at its `from`');
  expect(valuesIn(await consumers('remove', 'billing', '--json'))).toMatchObject([{ skipped: { from: 1, to: 3 } }]);
  expect((await consumers()).out).toBe('there are no named consumers\n');
});

it('`reload` makes a subscription receive all rows again at its next start', async () => {
  const { dir, consumers } = await folder();
  const markers = async () => {
    await using store = await openTasks(dir, { environment: 'test' });
    const found: unknown[] = [];
    store.changes({ name: 'search', initial: true, tables: ['stock'], markers: true }).subscribe(({ marker, ack }) => {
      found.push(marker);
      ack();
    });
    await expect.poll(() => found).toContain('caughtUp');
    return found;
  };
  await markers();
  expect((await consumers('reload', 'search')).out).toContain('reloads stock');
  expect(await markers()).toContain('reset');
  expect(await markers()).not.toContain('reset');
});

it('refuses wrong arguments', async () => {
  const { consumers } = await folder();
  for (const line of [
    'seek billing',
    'seek billing --after 4',
    'seek billing --after soon',
    'remove',
    'remove nobody',
    'remove billing --after 1',
    'reload billing',
    'list billing',
    'reset billing',
  ])
    expect(await consumers(...line.split(' ')), line).toMatchObject({ code: 2, out: '' });
});

it('reads beside a program, and moves its subscriber through the control socket', async () => {
  const { dir, consumers } = await folder();
  await using store = await openTasks(dir, { environment: 'test' });
  const offsets: number[] = [];
  store
    .changes({ ...BILLING, maxUnacked: 1 })
    .pipe(retry())
    .subscribe(({ offset, ack }) => {
      offsets.push(offset);
      if (offset !== 1) ack();
    });
  await expect.poll(() => offsets).toEqual([1]);
  expect(valuesIn(await consumers('--json'))).toMatchObject([{ lag: 3 }]);
  expect(await consumers('seek', 'billing', '--after', '1')).toMatchObject({ code: 5 });
  await using _control = await openControlSocket(store, { dir });
  expect((await consumers('seek', 'billing', '--after', '1')).out).toContain('skips batch 1');
  await expect.poll(() => offsets).toEqual([1, 2, 3]);
  expect(valuesIn(await consumers('--json'))).toMatchObject([{ lag: 0 }]);
});

import { once } from 'node:events';
import { createServer, request as post, type IncomingMessage } from 'node:http';
import { existsSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';

import { openStore } from 'memoir';
import { askProgram, openControlSocket } from 'memoir/control';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir } from './support/memoir.js';
import { modulePath, openTasks, tables, writeTasks } from './support/task-store.js';

const HEADER = 'id,queue,priority,done,due,note\n';

/** A program that has a data folder open, and a file to import. */
async function running(lines: readonly string[], hasSocket = true) {
  const folder = testFolder();
  const [dir, file] = [join(folder, 'data'), join(folder, 'tasks.csv')];
  await writeTasks(dir);
  writeFileSync(file, `${HEADER}${lines.join('\n')}\n`);
  const store = await openTasks(dir);
  const control = hasSocket ? await openControlSocket(store, { dir }) : undefined;
  const close = async (): Promise<void> => {
    await control?.close();
    await store.close();
  };
  const args = ['import', dir, 'tasks', file, '--definitions', modulePath, '--empty', 'absent'];
  return { dir, store, args, [Symbol.asyncDispose]: close };
}

describe('while the program runs', () => {
  it('import writes through it, and can be repeated', async () => {
    await using program = await running(Array.from({ length: 1500 }, (_, i) => `n${i},mail,1,yes,,`));
    const { store, args } = program;
    expect(await memoir(...args)).toEqual({ code: 0, out: 'tasks: 1500 new\n', err: '' });
    expect(store.head).toBe(5);
    expect(store.lastBatch()?.meta).toEqual({ actor: 'memoir import', file: 'tasks.csv' });
    expect(store.now().perQueue.get('mail')?.tasks).toBe(1501);
    expect((await memoir(...args)).out).toBe('tasks: 0 new, 1500 already there\n');
  });

  it('import refuses all rows or skips invalid ones, as it does when the program is stopped', async () => {
    await using program = await running(['t1,mail,1,yes,,', 'n1,mail,1,yes,,', 'n2,mail,x,yes,,']);
    const { store, args } = program;
    const refused = await memoir(...args);
    expect([refused.code, store.head]).toEqual([6, 3]);
    expect(refused.out).toContain('line 2: tasks has a row with the key "t1"');
    expect((await memoir(...args, '--skip-refused')).out).toContain('tasks: 1 new');
    expect((await memoir(...args, '--on-conflict', 'replace', '--skip-refused')).out).toContain('1 replaced');
    expect(store.now().tasks.get('t1')?.priority).toBe(1);
  });

  it('undo needs no definitions', async () => {
    await using program = await running([]);
    const { dir, store } = program;
    expect(await memoir('undo', dir, '3')).toEqual({
      code: 0,
      out: 'batch 4 undoes batch 3: 1 row restored\n',
      err: '',
    });
    expect(store.now().tasks.get('t1')?.done).toBe(false);
    expect(await memoir('undo', dir, '3')).toMatchObject({ code: 6, err: expect.stringContaining('t1') as string });
    expect(await memoir('undo', dir, '9')).toMatchObject({ code: 2 });
    expect((await memoir('undo', dir, '2')).err).toMatch(/events cannot be taken back: --keep-events/);
  });

  it('commands that write explain the control socket if the program has none', async () => {
    await using program = await running(['n1,mail,1,yes,,'], false);
    for (const args of [program.args, ['undo', program.dir, '3', '--definitions', modulePath]])
      expect(await memoir(...args)).toMatchObject({
        code: 5,
        err: expect.stringMatching(/in this process \(\d+\): stop that program, or let it call/) as string,
      });
    expect((await memoir('undo', program.dir, '3')).err).toContain('needs --definitions');
  });
});

it('undo says that the program has ended before it answered', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  const server = createServer((request) => request.socket.destroy());
  await new Promise<void>((resolve) => void server.listen(join(dir, 'control.sock'), resolve));
  expect(await memoir('undo', dir, '3')).toMatchObject({
    code: 1,
    err: expect.stringMatching(/ended before it answered: repeat/) as string,
  });
  await new Promise((resolve) => server.close(resolve));
});

it('undo does not rewrite a row key that looks like an API option in its error message', async () => {
  await using program = await running([]);
  const { dir, store } = program;
  const id = '`merge: true`';
  await store.transact((tx) => tx.tasks.insert({ ...tx.tasks.get('t1')!, id }));
  await store.transact((tx) => tx.tasks.update(id, { priority: 2 }));
  expect((await memoir('undo', dir, '4')).err).toContain(
    `tasks "${id}". Undo the later batches first, or keep their changes with --merge`,
  );
});

it('undo opens the folder with the definitions if no program does', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  expect(await memoir('undo', dir, '3', '--definitions', modulePath, '--json')).toEqual({
    code: 0,
    out: '{"undoes":3,"offset":4,"changes":1}\n',
    err: '',
  });
  expect(await memoir('undo', dir, '0')).toMatchObject({ code: 2 });
});

it.each([true, false])('undo merges a range, after a dry run (the program runs: %s)', async (isRunning) => {
  await using program = await running([]);
  const { dir, store } = program;
  await store.transact((tx) => [tx.tasks.update('t1', { priority: 1 }), tx.emit('Shipped', { task: 't1' })], {
    meta: { actor: 'ada' },
  });
  await store.transact((tx) => tx.tasks.update('t1', { priority: 2, note: 'later' }));
  if (!isRunning) await program[Symbol.asyncDispose]();
  const undo = (...args: string[]) => memoir('undo', dir, '3', '--definitions', modulePath, ...args);
  const range = ['--merge', '--actor', 'ada', '--keep-events'];

  expect((await undo()).err).toContain('with --merge');
  expect((await undo('--actor', 'ada')).code).toBe(2);
  expect((await undo(...range)).err).toContain('pass --resolve');
  expect(await undo(...range, '--dry-run')).toMatchObject({
    code: 6,
    out: expect.stringMatching(/^conflict tasks "t1" .*base.*1.*ours.*2.*theirs.*7/) as string,
  });
  const preview = await undo(...range, '--to', '3', '--dry-run', '--json');
  expect(JSON.parse(preview.out)).toMatchObject({ changes: [{ after: { done: false } }], conflicts: [] });
  expect((await undo(...range, '--resolve', 'ours')).out).toMatch(/^batch 6 undoes the batches of ada/);
  expect((await memoir('diff', dir, '5', '6')).out).toMatch(/"t1" +done: true → false\n/);
});

it('a control socket is only for the same user, and replaces one that a crash has left', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  await using store = await openTasks(dir);
  const path = join(dir, 'control.sock');
  writeFileSync(path, '');
  const control = await openControlSocket(store, { dir });
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect((await memoir('undo', dir, '3')).code).toBe(0);
  await control.close();
  expect(existsSync(path)).toBe(false);
});

describe('a control socket', () => {
  const ping = { kind: 'ping' } as const;

  async function opened() {
    const dir = join(testFolder(), 'data');
    await writeTasks(dir);
    const store = await openTasks(dir);
    return { dir, store, [Symbol.asyncDispose]: () => store.close() };
  }

  it('closes although a process is connected that asks nothing', async () => {
    await using program = await opened();
    const control = await openControlSocket(program.store, program);
    const socket = connect(join(program.dir, 'control.sock'));
    await once(socket, 'connect');
    await Promise.all([control.close(), control.close(), once(socket, 'close')]);
  });

  it('leaves the socket of a program that has taken over the folder', async () => {
    await using program = await opened();
    const control = await openControlSocket(program.store, program);
    await using _next = await openControlSocket(program.store, program);
    await control.close();
    expect(await askProgram(program.dir, ping)).toEqual({ offset: 3, changes: 0, lineage: expect.any(String) });
  });

  it('says that a request is too large', async () => {
    await using program = await opened();
    await using _control = await openControlSocket(program.store, program);
    const sent = post({ socketPath: join(program.dir, 'control.sock'), method: 'POST' });
    const answered = once(sent, 'response') as Promise<[IncomingMessage]>;
    const part = Buffer.alloc(2 ** 20);
    Readable.from(Array.from({ length: 257 }, () => part)).pipe(sent);
    expect(await text((await answered)[0])).toContain('send fewer rows');
  });

  it('needs a store that can be written', async () => {
    await using program = await opened();
    const { dir } = program;
    await using reader = await openStore({ tables, log: fileLog({ dir }), readOnly: true });
    await expect(openControlSocket(reader as never, { dir })).rejects.toThrow('can be written');
  });

  it('whose path is too long to connect to is not mistaken for a missing socket', async () => {
    const dir = join(testFolder(), 'd'.repeat(100));
    await writeTasks(dir);
    expect((await memoir('undo', dir, '3')).err).toContain('needs --definitions');
    writeFileSync(join(dir, 'control.sock'), '');
    expect(await memoir('undo', dir, '3')).toMatchObject({
      code: 2,
      err: expect.stringMatching(/too long for a socket: change to/) as string,
    });
  });
});

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

import { describe, expect, it, onTestFinished } from 'vitest';

import { handleMessages } from '../../../src/entries/index.js';
import { SeededRandom } from '../../../src/tools/testing/cluster/seeded-random.js';
import { collectWarnings } from '../../support/assertions/warnings.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { buildProgram } from '../../support/processes/build-program.js';
import { TestProcess } from '../../support/processes/test-processes.js';
import { root } from '../../support/repository/repository.js';
import { useRecipe } from './recipe.js';
import { addUser, openShop, type Shop } from './shop.js';

const { dir, sqliteLog } = useRecipe();

const newFile = (): string => join(testFolder(), 'shop.db');

async function open(file: string, options: object = {}) {
  const { onError, warnings } = collectWarnings();
  const store = await openShop(sqliteLog(file, options), { onError });
  onTestFinished(() => store.close());
  return { store, warnings };
}

/** A connection of another program. */
function connectTo(file: string): DatabaseSync {
  const db = new DatabaseSync(file);
  onTestFinished(() => db.close());
  return db;
}

describe('the page', () => {
  it('compiles', () => {
    const files = ['main.ts'];
    writeFileSync(
      join(dir, 'tsconfig.json'),
      JSON.stringify({
        extends: join(root, 'tsconfig.json'),
        compilerOptions: { rewriteRelativeImportExtensions: true },
        include: [],
        files,
      }),
    );
    const tsc = join(root, 'node_modules/typescript/bin/tsc');
    const { status, stdout } = spawnSync(process.execPath, [tsc, '-p', dir], { encoding: 'utf8' });
    expect([stdout, status]).toEqual(['', 0]);
  });

  it('imports the adapter by the name of its file, as Node needs', () => {
    const [, path] = /from '(\.\/.+)'/.exec(readFileSync(join(dir, 'main.ts'), 'utf8'))!;
    expect(existsSync(join(dir, path!))).toBe(true);
  });

  it('has a program that counts one more order with each run', async () => {
    const program = await buildProgram(join(dir, 'main.ts'));
    const cwd = testFolder();
    const run = () => execFileSync(process.execPath, [program], { cwd, encoding: 'utf8' }).trim();
    expect([run(), run()]).toEqual(['1', '2']);
  });
});

it('names the file if its folder is missing', async () => {
  const file = join(testFolder(), 'missing', 'shop.db');
  await expect(open(file)).rejects.toMatchObject({ code: 'LogRefused', message: expect.stringContaining(file) });
});

it("creates no file for ':memory:'", async () => {
  onTestFinished(() => rmSync(':memory:', { force: true }));
  await addUser((await open(':memory:')).store, 'ada');
  expect(existsSync(':memory:')).toBe(false);
});

it('continues a named consumer after its last acknowledged message', async () => {
  const file = newFile();
  const offsets: number[] = [];
  const consume = (store: Shop) =>
    store
      .changes({ name: 'broker', events: ['Joined'], from: 1 })
      .pipe(handleMessages(({ offset }) => void offsets.push(offset)))
      .subscribe();
  const first = await open(file);
  consume(first.store);
  for (const id of ['ada', 'bob']) await addUser(first.store, id);
  await expect.poll(() => offsets).toEqual([1, 2]);
  await first.store.close();

  const { store, warnings } = await open(file);
  await addUser(store, 'eve');
  consume(store);
  await expect.poll(() => offsets).toEqual([1, 2, 3]);
  expect([...(await first.warnings()), ...(await warnings())]).toEqual([]);
});

it('loses no acknowledged write when two writers are killed again and again', async () => {
  const source = join(dir, 'writer.ts');
  const shop = JSON.stringify(join(import.meta.dirname, 'shop.ts'));
  const imports = `import { runWriter } from ${shop};\nimport { sqliteLog } from './sqlite-log.js';`;
  writeFileSync(source, `${imports}\nawait runWriter(sqliteLog);`);
  const program = await buildProgram(source);
  const file = newFile();
  await (await open(file)).store.close();
  const random = new SeededRandom(1);
  const acknowledged: string[] = [];
  const live = async (prefix: string): Promise<void> => {
    const writer = new TestProcess([program, file, prefix]);
    onTestFinished(() => writer.kill());
    const writes = 1 + Math.floor(random.next() * 60);
    await writer.until(() => writer.lines.length >= writes);
    await writer.kill();
    acknowledged.push(...writer.lines);
  };
  for (let round = 0; round < 6; round++) await Promise.all([live(`p${round}`), live(`q${round}`)]);

  const { store, warnings } = await open(file);
  expect(acknowledged.filter((id) => store.now().users.get(id) === undefined)).toEqual([]);
  expect(store.now().users.size).toBe(store.head);
  await addUser(store, 'last');
  store.check();
  expect(await warnings()).toEqual([]);
});

it('refuses a transaction while another program holds the lock, and continues afterwards', async () => {
  const file = newFile();
  const { store } = await open(file);
  await addUser(store, 'ada');
  const other = connectTo(file);
  other.exec('begin immediate');
  await expect(addUser(store, 'bob')).rejects.toMatchObject({
    code: 'LogRefused',
    message: expect.stringContaining(file),
  });
  other.exec('rollback');
  await addUser(store, 'eve');
  expect([...store.now().users.scan()].map(({ id }) => id)).toEqual(['ada', 'eve']);
});

describe('opening', () => {
  it('creates files that only their owner can read', async () => {
    const umask = process.umask(0o022);
    onTestFinished(() => void process.umask(umask));
    const file = newFile();
    await addUser((await open(file)).store, 'ada');
    expect(['', '-wal', '-shm'].map((end) => statSync(file + end).mode & 0o777)).toEqual([0o600, 0o600, 0o600]);
  });

  it('refuses a SQLite with the WAL-reset bug', async () => {
    const setVersion = (value: unknown) => void Object.defineProperty(process.versions, 'sqlite', { value });
    const actual = process.versions['sqlite'];
    onTestFinished(() => setVersion(actual));
    for (const version of ['3.9.0', '3.47.2', '3.51.2']) {
      setVersion(version);
      await expect(open(newFile())).rejects.toThrow('WAL-reset bug');
    }
    for (const version of ['3.51.3', '3.100.0']) {
      setVersion(version);
      await open(newFile());
    }
  });
});

describe('an erasure', () => {
  const ADA = { table: 'users', key: 'ada' } as const;

  /** Another process reads the files: closing one in this process would release the POSIX locks of SQLite. */
  function filesWith(text: string, file: string): string[] {
    const paths = readdirSync(dirname(file)).map((name) => join(dirname(file), name));
    expect(paths).toContain(`${file}-wal`);
    const { stdout } = spawnSync('grep', ['-lF', text, ...paths], { encoding: 'utf8' });
    return stdout.split('\n').filter(Boolean);
  }

  /** Blocks of many sizes, which SQLite moves between pages when they change, and snapshots. */
  async function filled(seed = 1) {
    const file = newFile();
    const opened = await open(file, { snapshotEvery: { batches: 100 } });
    const random = new SeededRandom(seed);
    for (let i = 0; i < 250; i++) {
      if (i === 200) connectTo(file).exec('pragma wal_checkpoint(truncate)');
      await addUser(opened.store, random.next() < 0.3 ? 'ada' : `user${i}`, 'x'.repeat(random.next() ** 4 * 1500));
    }
    expect(filesWith('ada@example.org', file)).toEqual([file, `${file}-wal`]);
    return { file, ...opened };
  }

  it.each([1, 2, 3])('leaves the value in no file, while two stores are open; seed %i', async (seed) => {
    const { file, store, warnings } = await filled(seed);
    const other = await open(file);
    const { isFound, offset } = await store.erase(ADA);
    expect([isFound, filesWith('ada@example.org', file)]).toEqual([true, []]);
    await expect.poll(() => other.store.head).toBe(offset);
    await addUser(other.store, 'bob');
    const reopened = (await open(file)).store;
    expect(['ada', 'bob'].map((id) => reopened.now().users.has(id))).toEqual([false, true]);
    reopened.check();
    expect([filesWith('ada@example.org', file), await warnings()]).toEqual([[], []]);
  });

  it('reports values that a long read keeps in the files, and removes them at the next opening', async () => {
    const { file, store, warnings } = await filled();
    const other = connectTo(file);
    other.exec('begin; select count(*) from blocks');
    await store.erase(ADA);
    const message = expect.stringContaining('erased values stay') as string;
    expect(await warnings()).toMatchObject([{ code: 'LogRefused', message }]);
    expect(filesWith('ada@example.org', file)).not.toEqual([]);
    other.exec('commit');
    await open(file);
    expect(filesWith('ada@example.org', file)).toEqual([]);
  });
});

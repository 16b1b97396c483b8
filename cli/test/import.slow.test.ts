import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { openStore } from 'memoir';
import { openControlSocket } from 'memoir/control';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { allowWarnings } from '../../test/support/assertions/warnings.js';
import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, memoirIn, valuesIn } from './support/memoir.js';
import { modulePath as limitedModule } from './support/limited-store.js';
import { modulePath } from './support/task-store.js';
import { modulePath as treeModule, tables as treeTables } from './support/tree-store.js';
import { modulePath as upgradedModule, tables, upgrades } from './support/upgraded-store.js';

allowWarnings('QuotaReached');

const HEADER = 'id,queue,priority,done,due,note\n';
const OPTIONS = ['--definitions', modulePath, '--empty', 'absent'];

/** A file to import, and the folder to import it to, which does not exist yet. */
function fileOf(lines: readonly string[]) {
  const dir = testFolder();
  const [file, data] = [join(dir, 'tasks.csv'), join(dir, 'data')];
  writeFileSync(file, `${HEADER}${lines.join('\n')}\n`);
  return { file, data, args: ['import', data, 'tasks', file, ...OPTIONS] };
}

describe('memoir import', () => {
  it('writes all rows or none, and says why a line is refused', async () => {
    const lines = ['t1,mail,1,yes,,a', 't1,mail,2,yes,,b', 't3,mail,x,yes,,c', 't4,mail,1,yes,,a', 't5,mail,1,yes,,e'];
    const { data, args } = fileOf(lines);
    expect((await memoir(...args)).err).toContain('--create makes a new data folder');
    const dry = await memoir(...args, '--create', '--dry-run');
    expect(dry).toMatchObject({ code: 6, err: 'memoir: 3 of 5 rows would be refused\n' });
    expect(dry.out).toMatch(
      /^line 3: line 2 has a row.*\nline 4: priority is "x".*\nline 5: .*byNote.*\ntasks: 2 new \(dry/,
    );
    expect((await memoir('info', data)).code).toBe(3);

    expect((await memoir(...args, '--create')).err).toContain('3 of 5 rows were refused, so nothing was imported');
    expect((await memoir('info', data)).out).toContain('none after 0');
    const some = await memoir(...args, '--skip-refused');
    expect([some.code, some.out.split('\n').at(-2)]).toEqual([6, 'tasks: 2 new']);
    expect((await memoir('rows', data, 'perQueue', '--json')).out).toContain('"tasks":2');
  });

  it('names the lines that it skips as a title', async () => {
    const { file, args } = fileOf([]);
    writeFileSync(file, `Tasks\n,,\nExported by,Ann\n${HEADER}t1,mail,1,yes,,\n`);
    expect((await memoir(...args, '--create')).out).toBe('skipped as a title: line 1, line 3\ntasks: 1 new\n');
    expect(valuesIn(await memoir(...args, '--json'))).toMatchObject([{ titleLines: [1, 3] }]);
  });

  it('reads the export of a row that begins like the mark of a row', async () => {
    const { file, data, args } = fileOf(["'\u2060id,queue,1,yes,,", "'\u2060'\u2060x,mail,1,yes,,"]);
    await memoir(...args, '--create');
    writeFileSync(file, (await memoir('export', data, 'tasks')).out);
    expect((await memoir(...args)).out).toBe('tasks: 0 new, 2 already there\n');
  });

  it('lists all missing options in one error, including those for the header and a new folder', async () => {
    const { data, file } = fileOf([]);
    const rows = 't1; mail;1.234;yes;01/02/2026 10:00:00.0001;a;x\nt2;mail;1;no;;;x\n';
    writeFileSync(file, `id;queue;Rank;done;due;note;Remarks\n${rows}`);
    const run = (options = '--dry-run') =>
      memoir('import', data, 'tasks', file, '--definitions', modulePath, ...options.split(' '));
    const ofRows = '--dates <dmy|mdy> --zone <zone> --round --empty note=<absent|null|text>';
    const { err } = await run();
    for (const text of ['--create', '"Rank=FIELD"', '"Remarks="', '"COLUMN=priority"', '--spaces', ofRows])
      expect(err).toContain(text);
    const mapped = '--create --map Rank=priority --map Remarks=';
    expect((await run(mapped)).err).toContain(`options: --spaces <trim|keep> --decimal <point|comma> ${ofRows}\n`);
    const answers = '--spaces trim --decimal comma --dates dmy --zone UTC --round --empty note=null';
    expect((await run(`${mapped} ${answers}`)).out).toBe('tasks: 2 new\n');
  });

  it('lists the options that refused lines need, even for lines that it does not print', async () => {
    const { args } = fileOf([...Array<string>(30).fill('t1,mail,x,yes,,'), 't2,mail,x,yes,2026-01-01,']);
    expect((await memoir(...args, '--create')).err).toContain('options: --zone <zone>\n');
  });

  it('refuses, skips or replaces existing rows, as --on-conflict says', async () => {
    const { data, file, args } = fileOf(['t1,mail,1,yes,,']);
    expect((await memoir(...args, '--create')).out).toBe('tasks: 1 new\n');
    expect((await memoir(...args)).out).toBe('tasks: 0 new, 1 already there\n');
    writeFileSync(file, `${HEADER}t1,mail,2,yes,,\n`);
    expect((await memoir(...args)).out).toContain('--on-conflict replace or skip');
    expect((await memoir(...args, '--on-conflict', 'skip')).out).toBe('tasks: 0 new, 1 skipped\n');
    expect((await memoir(...args, '--on-conflict', 'replace')).out).toBe('tasks: 0 new, 1 replaced\n');
    expect(valuesIn(await memoir('rows', data, 'tasks', '--json'))).toMatchObject([{ priority: 2 }]);
  });

  it('recognises JSON by the name of the file, and says how to leave a field out', async () => {
    const { data, args } = fileOf([]);
    const file = `${data}.ndjson`;
    const row = { id: 't1', queue: 'mail', priority: 1, done: true, remarks: 'x' };
    writeFileSync(file, `// exported\n${JSON.stringify(row)}\n`);
    const { out } = await memoir(...args.with(3, file), '--create', '--dry-run');
    expect(out).toMatch(/^line 1: is not JSON.*\nline 2: .*say --map "remarks="/);
  });

  const task = '{"id":"t1","queue":"http://a,]#","priority":1,"done":true}';
  it.each([
    [`{"tasks":[${task}]}`, `jq '."tasks"'`],
    [`{\n"tasks": [\n${task},\n${task}\n]\n}`, 'If an object wraps the list'],
    [`{"tasks": [\n${task}\n]}`, 'If an object wraps the list'],
    [`[\n${task}\n// the end\n]`, 'remove the comment in line 3'],
    [`/* tasks */\n[${task}]`, 'remove the comment in line 1'],
    [`[\n${task},\n]`, 'remove the comma in line 2'],
    [`${task}\n${task},`, 'remove the comma in line 2'],
    ["[{'id':1}]", 'replace the single quotes in line 1'],
    [task.replace('}', ',"due":null}'), 'leave an optional field out of the row'],
  ])('says how to correct the JSON %j', async (content, advice) => {
    const { file, args } = fileOf([]);
    writeFileSync(file, content);
    const { code, out, err } = await memoir(...args, '--format', 'json', '--create', '--dry-run');
    expect(code).not.toBe(0);
    expect(out + err).toContain(advice);
    expect(out + err).not.toContain('"rows"');
  });

  it('keeps rows together that refer to later ones', async () => {
    const dir = testFolder();
    const [file, data] = [join(dir, 'parts.csv'), join(dir, 'data')];
    const partOf = (i: number): string => (i === 2400 ? '' : `p${i < 1500 ? i + 2 : 2400}`);
    const lines = Array.from({ length: 3001 }, (_, i) => `p${i},${partOf(i)}`);
    writeFileSync(file, `id,within\n${lines.join('\n')}\n`);
    const args = ['import', data, 'parts', file, '--definitions', treeModule, '--empty', 'absent'];
    expect(await memoir(...args, '--create')).toEqual({ code: 0, out: 'parts: 3001 new\n', err: '' });
    expect((await memoir(...args)).out).toBe('parts: 0 new, 3001 already there\n');
  });

  /** A file of the staff of one firm, with the boss of each. */
  function staffOf(bosses: readonly (readonly [id: number, boss: number | ''])[]) {
    const dir = testFolder();
    const [file, data] = [join(dir, 'staff.csv'), join(dir, 'data')];
    writeFileSync(file, `firm,id,boss\n${bosses.map((pair) => `a,${pair.join()}\n`).join('')}`);
    return { data, args: ['import', data, 'staff', file, '--definitions', treeModule, '--create'] };
  }

  it('writes each row after the one that it refers to, in batches of the usual size', async () => {
    const { data, args } = staffOf(Array.from({ length: 20_000 }, (_, i) => [i, i === 19_999 ? '' : i + 1]));
    expect(await memoir(...args)).toEqual({ code: 0, out: 'staff: 20000 new\n', err: '' });
    expect((await memoir('info', data)).out).toContain('1 to 20\n');
  });

  it.each([false, true])('writes rows that refer to each other in a cycle (program runs: %s)', async (isRunning) => {
    const ring = Array.from({ length: 1500 }, (_, i) => [i, (i + 1) % 1500] as const);
    const { data, args } = staffOf([[-1, 7], ...ring, [-2, -2], [-3, '']]);
    await using store = isRunning ? await openStore({ tables: treeTables, log: fileLog({ dir: data }) }) : undefined;
    await using _control = store && (await openControlSocket(store, { dir: data }));
    expect(await memoir(...args)).toEqual({ code: 0, out: 'staff: 1503 new\n', err: '' });
    expect((await memoir(...args)).out).toBe('staff: 0 new, 1503 already there\n');
  });

  it('refuses only the rows whose references lead to a missing row', async () => {
    const { args } = staffOf([
      [1, 2],
      [2, 9],
      [3, 4],
      [4, 3],
    ]);
    const { out } = await memoir(...args, '--skip-refused');
    expect(out).toMatch(/^line 2: .*does not exist.*\nline 3: .*does not exist.*\nstaff: 2 new\n$/);
  });

  it('lets the last line of a key replace the others, also in a cycle', async () => {
    const { data, args } = staffOf([
      [1, 2],
      [2, 1],
      [1, ''],
    ]);
    expect((await memoir(...args, '--on-conflict', 'replace')).out).toBe('staff: 2 new, 1 replaced\n');
    expect(valuesIn(await memoir('rows', data, 'staff', '--json'))).toMatchObject([{ boss: null }, { boss: 1 }]);
  });

  it('adheres to the limits of the store that the module exports', async () => {
    const dir = testFolder();
    const [file, data] = [join(dir, 'notes.csv'), join(dir, 'data')];
    const args = ['import', data, 'notes', file, '--definitions', limitedModule, '--create'];
    writeFileSync(file, 'id,text\n1,a\n2,b\n3,c\n');
    const full = { code: 1, out: '', err: expect.stringContaining('limits.rows is 2') as string };
    expect([await memoir(...args, '--dry-run'), await memoir(...args)]).toEqual([full, full]);
    writeFileSync(file, 'id,text\n1,a\n2,b\n');
    expect((await memoir(...args)).out).toBe('notes: 2 new\n');
  });

  it('marks a new folder as upgraded, as the program does', async () => {
    const dir = testFolder();
    const [file, data] = [join(dir, 'notes.csv'), join(dir, 'data')];
    writeFileSync(file, 'id,text\n1,a\n');
    const args = ['import', data, 'notes', file, '--definitions', upgradedModule, '--create'];
    expect((await memoir(...args, '--dry-run')).out).toContain('1 new');
    expect((await memoir(...args)).out).toBe('notes: 1 new\n');
    const store = await openStore({ tables, upgrades, log: fileLog({ dir: data }) });
    expect([store.head, store.now().notes.get('1')?.text]).toEqual([1, 'a']);
    await store.close();
  });

  it('resumes an interrupted import', async () => {
    const { data, args } = fileOf(Array.from({ length: 2500 }, (_, i) => `t${i},mail,${i},yes,,`));
    const stop = new AbortController();
    const onProgress = (line: string): void => {
      if (line.includes(': 1000 of 2500')) stop.abort();
    };
    const ended = await memoirIn({ signal: stop.signal, onProgress }, ...args, '--create');
    expect(ended).toMatchObject({ code: 130, err: expect.stringContaining('interrupted after 1000 rows') as string });
    expect((await memoir(...args)).out).toBe('tasks: 1500 new, 1000 already there\n');
    expect(valuesIn(await memoir('log', data, '--json'))).toHaveLength(3);
  });
});

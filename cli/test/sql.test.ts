import { join } from 'node:path';
import { Readable } from 'node:stream';

import { describe, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, memoirIn, valuesIn } from './support/memoir.js';
import { modulePath, openTasks, writeTasks } from './support/task-store.js';

async function folder(): Promise<string> {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  return dir;
}

describe('memoir sql', () => {
  it('prints a table', async () => {
    expect(await memoir('sql', await folder(), 'select id, due, priority * 2 from tasks order by priority')).toEqual({
      code: 0,
      out:
        'id  due                       priority * 2\n' +
        't2  null                      6\n' +
        't1  1970-01-01T00:00:00.000Z  14\n',
      err: '',
    });
  });

  it('prints JSON with every column, in their order', async () => {
    const text = `select id, 2, 1 as __proto__, id, due, max(due), 9007199254740993, 1e999 x, note
      from tasks where done group by id`;
    const { out } = await memoir('sql', await folder(), text, '--json');
    expect(out).toBe(
      '{"id":"t1","2":2,"__proto__":1,"id:1":"t1","due":"1970-01-01T00:00:00.000Z",' +
        '"max(due)":"1970-01-01T00:00:00.000Z","9007199254740993":"9007199254740993",' +
        '"x":{"$number":"Infinity"},"note":null}\n',
    );
  });

  it('reads the tables at an offset or a time', async () => {
    const dir = await folder();
    const at = (point: string) =>
      memoir('sql', dir, 'select count(*) n, sum(done) d from tasks', '--json', '--at', point);
    expect(valuesIn(await at('0'))).toEqual([{ n: 0, d: null }]);
    expect(valuesIn(await at('2'))).toEqual([{ n: 2, d: 0 }]);
    expect(valuesIn(await at('2026-03-02'))).toEqual([{ n: 2, d: 1 }]);
    expect(await at('9')).toMatchObject({ code: 2, out: '' });
  });

  it.each([[[]], [['--definitions', modulePath]]])('joins the table of a projection, with %j', async (options) => {
    const text = 'select id, q.tasks from tasks join perqueue q using (queue) order by id desc limit 1';
    expect(valuesIn(await memoir('sql', await folder(), text, '--json', ...options))).toEqual([{ id: 't2', tasks: 1 }]);
  });

  it('reads while the program runs, and lets no control character reach the terminal', async () => {
    const dir = await folder();
    await using store = await openTasks(dir);
    const queue = '\u001b[2J\u009b\u202e\n';
    await store.transact((tx) => tx.tasks.update('t1', { queue }));
    const text = `select queue as "\u0007" from tasks where id = 't1'`;
    expect((await memoir('sql', dir, text)).out).toBe('\\u0007\n\\u001b[2J\\u009b\\u202e\\n\n');
    const json = await memoir('sql', dir, text, '--json');
    expect(json.out).toMatch(/^[ -~]+\n$/);
    expect(valuesIn(json)).toEqual([{ '\u0007': queue }]);
  });

  it('reads the statement from standard input', async () => {
    const dir = await folder();
    const from = (...chunks: Uint8Array[]) => memoirIn({ input: Readable.from(chunks) }, 'sql', dir, '-', '--json');
    const bytes = Buffer.from("-- a report\nselect 'é' as a;\n");
    expect(valuesIn(await from(bytes.subarray(0, 21), bytes.subarray(21)))).toEqual([{ a: 'é' }]);
    expect(await from(Buffer.from('\ufeffselect 1', 'utf16le'))).toMatchObject({
      code: 2,
      err: 'memoir: the statement is not in UTF-8\n',
    });
  });

  it('shows the place of what it refuses', async () => {
    const dir = await folder();
    const text = 'select id from tasks union select shop from stock';
    expect(await memoir('sql', dir, text)).toEqual({
      code: 2,
      out: '',
      err: `memoir: line 1, column 22: UNION is not supported\n  ${text}\n${' '.repeat(23)}^\n`,
    });
    expect((await memoir('sql', dir, 'select * from tasks', '--max-steps', '1')).err).toContain('more than 1 steps');
  });
});

import * as t from 'io-ts';
import { describeSchema, table } from 'memoir';
import { describe, expect, it } from 'vitest';

import { parseSchema } from '../src/data/schema.js';
import { readRows, readTasks } from './support/read-file.js';

const HEADER = 'id,queue,priority,done,due,note\n';
const t1 = { id: 't1', queue: 'mail', priority: 1234.5, done: true, due: new Date('2026-03-01T10:30Z'), note: 'é' };
const plain = `${HEADER}t1,mail,1234.5,true,2026-03-01T10:30:00Z,é\n`;
const semicolons = plain.replaceAll(',', ';').replace('1234.5', '1234,5');
const utf16 = Buffer.from(`\ufeff${plain.replaceAll(',', '\t')}`, 'utf16le');
const berlin = ['--zone', 'Europe/Berlin'];

describe('a file that a spreadsheet has saved', () => {
  it.each<[string, string | Uint8Array, ...string[]]>([
    ['commas', plain],
    ['a byte order mark, and Windows line ends', `\ufeff${plain.replaceAll('\n', '\r\n')}`],
    ['old Mac line ends', plain.replaceAll('\n', '\r')],
    ['semicolons and a decimal comma', semicolons],
    ['UTF-16 and tabs', utf16, '--encoding', 'utf-16le'],
    ['UTF-16 without a mark', utf16.subarray(2), '--encoding', 'utf-16le'],
    ['Windows-1252', Buffer.from(plain, 'latin1'), '--encoding', 'windows-1252'],
    ['a title, empty rows and rows of separators', `Tasks of March,,,,,\n\n,,,,,\n${plain}\n,,,,,\n`],
    ['a line that tells Excel the separator', `sep=;\r\n${semicolons}`],
    ['quotes', plain.replaceAll(/[^,\n]+/g, '"$&"')],
    ['a space after each separator', plain.replaceAll(',', ', ')],
    ['spaces around a text', plain.replace('é', ' é '), '--spaces', 'trim'],
    ['other names', plain.replace('queue', 'Queue ').replace('note', 'Notiz'), '--map', 'Notiz=note'],
    ['thousands', plain.replace('1234.5', '"1,234.5"')],
    ['thousands in Swiss German', semicolons.replace('1234,5', "1'234.5")],
    ['dates of spreadsheets', plain.replace('2026-03-01T10:30:00Z', '01.03.2026 11:30'), ...berlin],
    ['months first', plain.replace('2026-03-01T10:30:00Z', '3/1/2026 10:30 +00:00'), '--dates', 'mdy'],
    [
      'times of PostgreSQL',
      plain.replace('2026-03-01T10:30:00Z', '2026-03-01 11:30:00.000000+01').replace('true', 't'),
    ],
    ['an offset with seconds', plain.replace('2026-03-01T10:30:00Z', '2026-03-01 11:23:28+00:53:28')],
    ['the name of the month', plain.replace('2026-03-01T10:30:00Z', '1 Mar 2026 11:30'), ...berlin],
    ['an American date', plain.replace('2026-03-01T10:30:00Z', '"March 1st, 2026 5:30 AM -05:00"')],
    ['a date of HTTP', plain.replace('2026-03-01T10:30:00Z', '"Sun, 01 Mar 2026 10:30:00 GMT"')],
    ['microseconds', plain.replace(':00Z', ':00.000999Z'), '--round'],
    ['thousands and cents', plain.replace('1234.5', '"1,234.50"')],
    ['more digits than a number has', plain.replace('1234.5', '1234.50000000000000000001'), '--round'],
    ['no header', plain.slice(HEADER.length), '--columns', 'id,queue,priority,done,due,note'],
    ['a column to leave out', plain.replace('note', 'note,Remarks').replace('é', 'é,x'), '--map', 'Remarks='],
  ])('is read with %s', async (_, content, ...options) => {
    expect((await readTasks(content, ...options)).map(({ problem, ...found }) => problem ?? found)).toMatchObject([
      { row: t1 },
    ]);
  });

  it('keeps spaces that are in quotes, and names the line of a row after them', async () => {
    const rows = await readTasks(`${HEADER}a,m,1,no,,"x\ny "\n\nb,m,1,no,," z"\nc,m,1,no,, z\n`, '--empty', 'absent');
    expect(rows).toMatchObject([
      { line: 2, row: { note: 'x\ny ' } },
      { line: 5, row: { note: ' z' } },
      { line: 6, problem: 'note is " z": say --spaces trim or keep' },
    ]);
  });
});

it('an object in JSON is read from a list or from a line', async () => {
  const json = { ...t1, due: '2026-03-01T10:30:00Z' };
  for (const content of [
    `${JSON.stringify(json)}\n\n`,
    JSON.stringify([json], undefined, 2),
    `\ufeff${JSON.stringify(json)}`,
  ])
    expect(await readTasks(content)).toEqual([{ line: 1, row: t1 }]);
  expect(await readTasks('{"id":"t1"}\n{"id":\n3')).toMatchObject([
    { line: 1 },
    { line: 2, problem: 'is not JSON: "{\\"id\\":"' },
    { line: 3, problem: 'is 3, and not an object' },
  ]);
});

describe('what can be read in two ways is refused until an option says which', () => {
  it.each([
    ['1.234;true;;', '--decimal', 'that is 1.234 or 1234'],
    ['1;true;01/02/2026 10:00Z;', '--dates', 'with the day or the month first'],
    ['1;true;2026-02-01 10:00;', '--zone', 'without a time zone'],
    ['1;true;2026-02-01T10:00Z;', '--empty', 'no value (absent) or null or an empty text (text)'],
    ['1;true;2026-02-01T10:00Z; x', '--spaces', 'is " x"'],
  ])('%s: %s', async (cells, option, message) => {
    const [found] = await readTasks(`${HEADER.replaceAll(',', ';')}t1;mail;${cells}\n`);
    expect(found).toMatchObject({ line: 2, problem: expect.stringContaining(message) as string });
    expect(found!.problem).toContain(option);
  });
});

describe('a cell that has no value of its type is refused', () => {
  it.each([
    ['12 %;true;;x', 'which is not a number'],
    ['1;maybe;;x', 'write true or false'],
    ['1;true;45322;x', "a spreadsheet's number of a day"],
    ['1;true;29.02.2026;x', 'which no calendar has'],
    ['1;true;01.02.26;x', 'write the year with four digits'],
    ['1;true;2026-03-29 02:30;x', 'did not happen in Europe/Berlin'],
    ['1;true;2026-10-25 02:30;x', 'happened twice in Europe/Berlin'],
    ['1;true;30 Feb 2026;x', 'which no calendar has'],
    ['1;true;1 Mar 2026 13:00 PM;x', 'which no calendar has'],
    ['1;true;1 Mai 2026;x', 'write the month as a number, or in English'],
    ['1;true;15-Mar-24;x', 'write the year with four digits'],
    ['1;true;2026-03-01-05;x', 'write a time like'],
    ['1;true;2026-03-01 10:00+99:00;x', 'write a time like'],
    ['1;true;2026-03-01 10:00:00.123456+01;x', 'only milliseconds: say --round'],
    [';true;;x', 'is empty, and every row needs it'],
    ['1;true;;x;y', 'has 7 cells, and the header 6'],
  ])('%s: %s', async (cells, message) => {
    const [found] = await readTasks(`${HEADER.replaceAll(',', ';')}t1;mail;${cells}\n`, ...berlin);
    expect(found!.problem).toContain(message);
  });
});

describe('a number', () => {
  const Numbers = t.partial({ n: t.number, big: t.union([t.bigint, t.null]), any: t.unknown, list: t.array(t.Int) });
  const numbers = table(t.intersection([t.type({ id: t.Int }), Numbers]), { primaryKey: 'id' });
  const schema = parseSchema(describeSchema({ tables: { numbers } })).tables[0]!;
  const read = async (content: string, ...options: string[]) => (await readRows(schema, content, ...options))[0];

  it.each(['9007199254740993', '1152921504606846976', '0.1234567890123456789', '1e999', '-1E-999'])(
    'is refused if %s cannot be stored exactly',
    async (text) => {
      const cells = [`id\n${text}`, `id,n\n1,${text}`, `id,list\n1,[${text}]`];
      const objects = [`{"id":${text}}`, `[{"id":1,"n":${text}}]`, `{"id":1,"any":{"a\\"":[${text}]}}`];
      for (const content of [...cells, ...objects]) {
        expect((await read(content))?.problem, content).toContain(`is ${text}, which as a number would become`);
        expect((await read(content, '--round'))?.problem, content).toBeUndefined();
      }
    },
  );

  it.each(['9007199254740992', '1152921504606847000', '0.10000000000000001', '1.50000000000000000000', '5e-324'])(
    'is read if %s can be stored exactly',
    async (text) => {
      for (const content of [`id,n\n1,${text}`, `{"id":1,"n":${text}}`])
        expect(await read(content)).toMatchObject({ row: { n: Number(text) } });
    },
  );

  it('keeps all digits in a bigint, and in a text', async () => {
    const row = { id: 1, big: 1234567890123456789n, any: '" 1234567890123456789' };
    expect(await read('{"id":1,"big":1234567890123456789,"any":"\\" 1234567890123456789"}')).toEqual({ line: 1, row });
  });

  it('is read from a text in JSON, if that has one meaning', async () => {
    expect(await read('{"id":"7","n":"1,234.50"}')).toEqual({ line: 1, row: { id: 7, n: 1234.5 } });
    expect((await read('{"id":1,"n":"1,234"}'))?.problem).toContain('say --decimal');
    expect((await read('{"id":1,"n":""}'))?.problem).toContain('not a number');
    expect((await read('{"id":"1234567890123456789"}'))?.problem).toContain('would become');
  });

  it.each([
    ['id,n\n1,"25,000"\n2,"1,234.50"', 25_000],
    ['id;n\n1;25.000\n2;-0,5', 25_000],
    ['id;n\n1;25.000\n2;0.5', 25],
    ['id;n\n1;25.000\n2;0.5\n3;0,5', undefined],
    ['id;n\n1;25.000\n1.000.000;7', undefined],
  ])('is parsed with the decimal mark that other values in its column imply: %j', async (content, n) => {
    const refused = { problem: expect.stringContaining('say --decimal') as string };
    expect(await read(content)).toMatchObject(n === undefined ? refused : { row: { n } });
  });

  it('does not read 0,125 as having a thousands separator', async () => {
    expect(await read('id;n\n1;0,125')).toMatchObject({ row: { n: 0.125 } });
    expect((await read('id;n\n1;0,125', '--decimal', 'point'))?.problem).toContain('not a number with a decimal point');
  });
});

describe('a file that holds no such table is refused', () => {
  it.each([
    ['id,queue\n', 'has no column for priority'],
    [`${HEADER.trim()},Remarks\n`, 'has the column Remarks'],
    ['a,b\n1,2\n', 'has no line with the names of the columns'],
    ['', 'is empty'],
    [Buffer.from(`${HEADER}é`, 'latin1'), 'is not UTF-8, near line 2: say --encoding'],
    [Buffer.from(`${plain}é,\n`, 'latin1'), 'is not UTF-8, near line 2: say --encoding'],
    [Buffer.concat([Buffer.from(`${HEADER}${'€\n'.repeat(5e4)}`), Buffer.of(0xe9, 10)]), 'near line 50002: say'],
    [utf16, 'is not UTF-8, near line 1: say --encoding'],
    [Buffer.from(HEADER, 'utf16le'), 'is not UTF-8, near line 1: say --encoding'],
    [Buffer.from('PK\u0003\u0004'), 'is a workbook'],
  ])('refuses the file %#', async (content, message) => {
    await expect(readTasks(content)).rejects.toThrow(message);
  });
});

import * as fc from 'fast-check';
import * as t from 'io-ts';
import { date, describeSchema, table } from 'memoir';
import { describe, expect, it } from 'vitest';

import { runs } from '../../test/support/setup/runs.js';
import { columnsOf } from '../src/csv/columns.js';
import { csvOf, headerOf, markRow } from '../src/csv/csv-text.js';
import { findHeader } from '../src/import/csv-header.js';
import { parseSchema } from '../src/data/schema.js';
import { CHUNK_BYTES, readRows } from './support/read-file.js';

function schemaOf(fields: t.Props, optional: t.Props = {}) {
  const rows = table(t.intersection([t.type({ id: t.string, ...fields }), t.partial(optional)]), { primaryKey: 'id' });
  return parseSchema(describeSchema({ tables: { rows } })).tables[0]!;
}

const people = schemaOf({ name: t.string }, { city: t.string });
const invoices = schemaOf({}, { due: date, paid: date, any: t.unknown });

/** The values of each row, or the line and its problem. */
async function read(content: string, schema = people, ...options: string[]): Promise<string[]> {
  const rows = await readRows(schema, content, '--zone', 'UTC', '--empty', 'absent', ...options);
  return rows.map((one) =>
    one.problem === undefined ? Object.values(one.row).join('|') : `line ${one.line} ${one.problem}`,
  );
}

const refused = (start: string) => expect.stringMatching(new RegExp(`^line ${start}`)) as string;

describe.each(['\n', '\r\n', '\r'])('a CSV file whose lines end with %j', (end) => {
  // With a capital, the file does not begin as an export does.
  const readLines = (text: string) => read(text.replace('id', 'Id').replaceAll('\n', end));

  it.each([
    ['id,name,city\n1,London\n2,Bob,Leeds\n', [refused('2 has 2 cells, and the header 3'), '2|Bob|Leeds']],
    ['id,name,city\n1,Ada,York\n2', ['1|Ada|York', refused('3 has 1 cell,')]],
    ['id,name,city\n1,Smith,Ada,\n2,Bob,\n', [refused('2 has 4 cells'), '2|Bob']],
    ['id,name,city\n1,"Ada\n2,Bob,York"\n', [refused('2 has 2 cells.*end in line 3')]],
    ['id,name\n1,"Big" stand\n2,Lamp\n', [refused('2 has a stray quote'), '2|Lamp']],
    ['id,name\n1,Ada\nid,name,city\n4,Dee,York\n', ['1|Ada', refused('3 is a second header'), refused('4 has 3')]],
    ['id,name\n1,Ada\nID,Name\n2,Bob\n', ['1|Ada', refused('3 is a second header'), '2|Bob']],
    ['1,Ada\nid,name\n2,Bob\n', [refused('1 could be a row'), '2|Bob']],
    ['ada,Ada\nid,name\n2,Bob\n', [refused('1 could be a row'), '2|Bob']],
    ['Nr,Kunde\nk1,Ada\n\nid,name,city\n2,Bob,York\n', [refused('2 could be a row'), '2|Bob|York']],
    ['ada,Ada,Rome,\nid,name,city\n2,Bob,York\n', [refused('1 could be a row'), '2|Bob|York']],
    ['id,name,\n1,Smith,Ada\n2,Bob\n', [refused('2 has 3 cells, and the header 2'), '2|Bob']],
    ['id,name,\n1,Ada,\n2,Smith,Bob\n3,Cy,\n', ['1|Ada', refused('3 has 3 cells, and the header 2'), '3|Cy']],
    [
      'id,name,city\n1,Oslo,\n2,Bob,York,\n3,Cy,Bern,\n',
      [refused('2 has 3 cells, and most rows 4'), '2|Bob|York', '3|Cy|Bern'],
    ],
  ])('has the wrong lines of %j refused', async (text, expected) => {
    expect(await readLines(text)).toEqual(expected);
  });

  it.each([
    ['id,name\n1,"Big stand\n2,Cable\n4,27" screen\n5,Lamp\n', 'line 2 has a stray quote'],
    ['id,name\n1,"a\nb"\n2,"Cable\n3,Lamp\n', 'line 4 has a quote that is never closed'],
    ['id,name\n1,Ada\nname,id\nBob,2\n', 'line 3 is a second header, with other columns'],
    ['id,name,city\n1,Ada,York\nzip,id,name\n9,2,Bob\n', 'line 3 is a second header, with other columns'],
    ['id,name,zip\n1,Ada,9\nid,name,city\n2,Bob,York\n', 'has the column zip'],
  ])('is refused as a whole for %j', async (text, message) => {
    await expect(readLines(text)).rejects.toThrow(message);
  });

  it.each([
    ['id,name\n1,27" screen\n2,"""Big"" stand"\n', ['1|27" screen', '2|"Big" stand']],
    ['id,name\n1,Ada,\n\n2,Bob,\n', ['1|Ada', '2|Bob']],
    ['id, name\n1, "Smith, Ada"\n', ['1|Smith, Ada']],
    ['"March" staff,,\nName\nBy Eve, 2026\n\nid,name,city\n1,Ada,York', ['1|Ada|York']],
    ['id,name,\n1,Ada\n\n2,Bob\n', ['1|Ada', '2|Bob']],
    ['id,name,,\n1,Ada,\n', ['1|Ada']],
    ['Staff,,\nExported by,Ann,\nMarch 1, 2026\nid,name,city\n1,Ada,York', ['1|Ada|York']],
    ['# Exported on Monday, March 1, 2026\nid,name,city\n1,Ada,York', ['1|Ada|York']],
    ['Created:,2026-03-01,,,\nid,name\n1,Ada', ['1|Ada']],
    ['id,name\n1,name\nid,id\n', ['1|name', 'id|id']],
  ])('is read from %j', async (text, expected) => {
    expect(await readLines(text)).toEqual(expected);
  });
});

it('refuses a row with a wrong value above the header', async () => {
  expect(await read('a,n/a,2026-03-01\nid,due,paid\n', invoices)).toEqual([refused('1 could be a row')]);
});

it('refuses a second header in a file that begins as an export does', async () => {
  const header = headerOf(columnsOf(people));
  expect(await read(`${header}1,Ada,York\r\n${header}`)).toEqual(['1|Ada|York', refused('3 is a second header')]);
  await expect(read(`${header}id,city,name\r\n`)).rejects.toThrow('line 2 is a second header, with other columns');
});

describe('in a file with tabs', () => {
  const tsvOf = (names: readonly string[]) => `id\tname\n${names.map((name, i) => `${i}\t${name}\n`).join('')}`;
  const namesIn = async (text: string, ...options: readonly string[]) =>
    (await readRows(people, text, ...options)).map((found) => found.problem ?? found.row['name']);

  it.each([
    [['"Weird Al" Live', 'Plain']],
    [['"A title that was cut', 'Plain']],
    [['Blue Monday 12"', 'say ""hi""', 'a "b"']],
    [['"Cut', 'a 12" single', 'Blue Monday 12"']],
  ])('a quote is data: %j', async (names) => {
    expect(await namesIn(tsvOf(names))).toEqual(names);
  });

  it.each([
    [['"Heroes"'], ['Heroes']],
    [['"12"" single"'], ['12" single']],
    [['"Cut', 'Plain', 'Blue Monday 12"'], ['Cut\n1\tPlain\n2\tBlue Monday 12']],
  ])('a cell that could be quoted needs --quotes: %j', async (names, unquoted) => {
    await expect(namesIn(tsvOf(names))).rejects.toThrow(/in line 2, .*--quotes csv.*--quotes data/);
    expect(await namesIn(tsvOf(names), '--quotes', 'data')).toEqual(names);
    expect(await namesIn(tsvOf(names), '--quotes', 'csv')).toEqual(unquoted);
  });

  it.each(['"id"\t"name"\r\n"1"\t"Ada"\r\n', 'id\t"name\n"\r\n1\tAda\r\n', '"Staff\nof March"\nid\tname\n1\tAda\n'])(
    'a quoted header or title needs --quotes: %j',
    async (text) => {
      await expect(namesIn(text)).rejects.toThrow('--quotes csv');
      expect(await namesIn(text, '--quotes', 'csv')).toEqual(['Ada']);
    },
  );

  it('one column is read as TSV if the name of the file says so', () => {
    const separatorOf = (name: string) =>
      findHeader('id\r\n"a\r\n', columnsOf(schemaOf({})), { map: new Map() }, name).separator;
    expect(['ids.tsv', 'ids.csv'].map(separatorOf)).toEqual(['\t', ',']);
  });

  it('a title that begins with a quote hides no row', async () => {
    expect(await namesIn(`"Best of\n${tsvOf(['a 12" single', 'Plain'])}`)).toEqual(['a 12" single', 'Plain']);
  });
});

it('loses no row after a title of two lines, if the text searched for the header ends within quotes', async () => {
  const rows = await read(`"Staff\nof March"\nid,name\n1,Ada\n2,"${'x'.repeat(1e5)}"\n`);
  expect(rows.map((row) => row.slice(0, 5))).toEqual(['1|Ada', '2|xxx']);
});

it('reads the characters in which Windows-1252 differs from Latin-1', async () => {
  const rows = await readRows(people, Buffer.from('id,name\n1,\x80', 'latin1'), '--encoding', 'windows-1252');
  expect(rows).toMatchObject([{ row: { name: '€' } }]);
});

describe('the dates of a field', () => {
  it.each([
    ['03/25/2026', '03.04.2026'],
    ['03/25/2026', '26/03/2026'],
    ['03.04.2026', '03/25/2026'],
  ])('are not read in two orders: %s, %s', async (first, second) => {
    const json = [first, second].map((due) => JSON.stringify({ id: '1', due }));
    for (const content of [`id,due\n1,${first}\n2,${second}`, `\n${json.join('\n')}`])
      expect((await read(content, invoices))[1]).toEqual(refused(`3 due is "${second}", but the earlier ${first}`));
  });

  it('are independent of other fields, and of dates that show no order', async () => {
    const rows = await read('id,due,paid\n1,04/04/2026,25.03.2026\n2,03/25/2026,2026-03-01\n', invoices);
    expect(rows).toEqual([expect.stringMatching(/^1\|/), expect.stringMatching(/^2\|/)]);
  });
});

describe('a line', () => {
  const long = 'x'.repeat(34 * 2 ** 20);
  const deep = `${'['.repeat(1e5)}${']'.repeat(1e5)}`;

  it('is refused if it is too long', async () => {
    const rows = await read(`{"id":"1"}\n{"id":"${long}"}\n{"id":"3"}`);
    expect(rows).toEqual(['1', refused('2 has more than 33554432 characters'), '3']);
    await expect(read(`id,name\n1,Ada\n2,${long}\n`)).rejects.toThrow(
      /line 3 has more than 33554432 characters.*allows$/,
    );
  });

  it('is refused before all of its cells are parsed', async () => {
    const text = `id,name\n${'1,Ada\n'.repeat(2e4)}2${','.repeat(2e7)}x\n`;
    await expect(read(text)).rejects.toThrow('line 20002 has more than 65536 cells');
  });

  it.each(['', '\n3,Cy'])('is read whole if it is long, before %j', async (end) => {
    const name = ',x'.repeat(6e5);
    expect((await read(`id,name\n2,"${name}"${end}`))[0] === `2|${name}`).toBe(true);
  });

  it.each([
    `{"id":"1"}\n{"id":"2","any":${deep}}`,
    `{"id":"1"}\n${deep}`,
    `[{"id":"1"},{"id":"2","\\n":12345678901234567890,"any":${deep}}]`,
    `{"id":"1"}\n{"id":"2","]\\"":12345678901234567890,"any":${deep}}`,
    `id,any\n1,${deep}`,
  ])('is refused if it is too deep: case %#', async (content) => {
    expect((await read(content, invoices)).at(-1)).toEqual(refused('2 (any )?is nested deeper than 256'));
  });

  it('ends once where two chunks share its end', async () => {
    const first = '{"id":"1"}'.padEnd(CHUNK_BYTES - 1);
    expect(await read(`${first}\r\n3`)).toEqual(['1', refused('2 is 3')]);
  });
});

describe('an export', () => {
  const notes = schemaOf({ id: t.number, text: t.string });
  const columns = columnsOf(notes);

  it('has no formula at any separator, and is read back', async () => {
    const unit = fc.constantFrom(';', '\t', '\n', '\r', '=', '-', '@', '"', "'", "'\u2060", ',', 'x');
    await fc.assert(
      fc.property(fc.integer(), fc.string({ unit }), async (id, text) => {
        const csv = headerOf(columns) + csvOf([[columns[0]!.write(id), columns[1]!.write(text)]]);
        expect(csv.split(/[;\t\r\n]/).filter((cell) => /^"*[=+@-]/.test(cell))).toEqual([]);
        expect(await readRows(notes, csv)).toEqual([{ line: 2, row: { id, text } }]);
      }),
      { numRuns: runs(200), examples: [[1, 'x;=1+1\t"=2\n-3']] },
    );
  });

  it('is read back if its rows look like a header, or like the mark of such a row', async () => {
    const own = columnsOf(people);
    const text = fc.constantFrom('id', ' Id ', '-id', 'name', 'city', 'x', "'\u2060", "'\u2060id", "'\u2060 ");
    await fc.assert(
      fc.property(text, text, text, async (id, name, city) => {
        const cells = [id, name, city].map((value, i) => own[i]!.write(value));
        const csv = headerOf(own) + csvOf([markRow(cells, own)]);
        expect(await readRows(people, csv)).toEqual([{ line: 2, row: { id, name, city } }]);
      }),
      { numRuns: runs(200), examples: [['id', 'city', 'name']] },
    );
  });

  it('of memoir 0.12 keeps the quotes within its texts', async () => {
    expect(await read(`id,text\r\n-1,x;'=1;=2\r\n2,"'=a\n'-b"\r\n`, notes)).toEqual(["-1|x;'=1;=2", "2|=a\n'-b"]);
  });
});

import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { planRelease, type MemoirError } from '../../../../src/entries/index.js';
import type { Row } from '../../../random/model/harness/store-types.js';
import { put, releaseFolder, rowsOf, rowsWith, text, type Release } from '../../../support/stores/releases.js';

const rooms = (shape: z.ZodRawShape, fields = {}) => ({ tables: { rooms: rowsWith(shape, { fields }) } });
const step = (convert: (row: Row) => unknown) => ({ migrate: { rooms: { 2: convert } } });

function folder() {
  const { run, log } = releaseFolder();
  /** Opens a release, whose plan must have had the same warnings. */
  async function deploy(release: Release) {
    const plan = await planRelease({ ...release, log });
    const warnings: MemoirError[] = [];
    const rows = await run({ ...release, onError: (error: MemoirError) => warnings.push(error) }, rowsOf('rooms'));
    expect(plan).toMatchObject({ problems: [], warnings: warnings.map(({ message }) => message) });
    return { rows, warnings };
  }
  return { run, deploy };
}

describe('a step after a rollback', () => {
  const picking = step(({ id, seats }) => ({ id, seats: Number(seats) }));
  const spreading = step((row) => ({ ...row, seats: Number(row['seats']) }));

  it.each([
    ['drops', { ...rooms({ seats: z.number() }), ...picking, drop: ['rooms.note'] }, []],
    ['returns', { ...rooms({ seats: z.number(), note: text }), ...spreading }, []],
  ])('that %s a field preserved from the newer release', async (_, next, warnings) => {
    const { run, deploy } = folder();
    await run(rooms({ seats: z.string() }), put('rooms', { id: 'a', seats: '4' }));
    await run(rooms({ seats: z.string(), note: text }), put('rooms', { id: 'a', seats: '4', note: 'key' }));
    await run(rooms({ seats: z.string() }));
    await expect(run({ ...rooms({ seats: z.number() }), ...spreading })).rejects.toThrow(
      'values of note, which are lost',
    );
    const losing = { ...rooms({ seats: z.number() }), ...picking, retired: ['rooms.note'] };
    await expect(run(losing)).rejects.toMatchObject({ reason: 'NameUnaccounted', path: 'note' });
    expect(await deploy(next)).toMatchObject({ warnings });
  });
});

it.each([
  [
    'in place',
    rooms({ phone: text }, { phone: { aliases: ['tel'] } }),
    { phone: 'FAX' },
    ['alias fax, which still applies'],
  ],
  ['by a new name', rooms({ number: text }, { number: { aliases: ['tel'] } }), { number: 'TEL' }, []],
])('an alias that is corrected %s', async (_, next, row, texts) => {
  const { run, deploy } = folder();
  await run(rooms({ tel: text, fax: text }), put('rooms', { id: 'a', tel: 'TEL', fax: 'FAX' }));
  await run({ ...rooms({ phone: text }, { phone: { aliases: ['fax'] } }), retired: ['rooms.tel'] });
  const { rows, warnings } = await deploy({ ...next, retired: ['rooms.fax'] });
  expect(rows).toMatchObject([row]);
  const ofAliases = warnings.map(({ message }) => message).filter((message) => message.includes('alias'));
  expect(ofAliases).toEqual(texts.map((one) => expect.stringContaining(one)));
});

it('advises an alias before a default if a required field may have been renamed', async () => {
  const { run } = folder();
  await run(rooms({ subject: z.string() }), put('rooms', { id: 'a', subject: 'Attic' }));
  await expect(run(rooms({ title: z.string() }))).rejects.toThrow(/{ title: { aliases: \['subject'] } }.*default/);
});

// Folders that 0.12 has opened with a warning, and written to since.
import { cpSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { event } from '../../../src/entries/index.js';
import { programs } from '../../compatibility/golden/generators/releases/warned-e1a2723.js';
import type { Row } from '../../random/model/harness/store-types.js';
import { dataIn, releaseFolder, rowsOf } from '../../support/stores/releases.js';

const { options, emails, addresses } = programs();

describe.each(['log', 'snapshot'])('a folder of 0.12 with its rows in the %s opens whole', (kind) => {
  function copyOf(name: string) {
    const folder = releaseFolder();
    cpSync(join(import.meta.dirname, '../../compatibility/golden/warned-e1a2723', `${name}-${kind}`), folder.dir, {
      recursive: true,
    });
    return folder;
  }

  it('once a step converts the values of the earlier codec', async () => {
    const { run, bytes } = copyOf('codec');
    const stored = bytes();
    await expect(run(options)).rejects.toMatchObject({ code: 'SchemaIncompatible', reason: 'CodecChanged' });
    expect(bytes()).toBe(stored);
    const toOption = (row: Row) =>
      typeof row['nick'] === 'string' ? { ...row, nick: { _tag: 'Some', value: row['nick'] } } : row;
    const events = { Named: event(options.events.Named, { migrate: { 2: toOption } }) };
    const corrected = { ...options, events, migrate: { users: { 2: toOption } } };
    const nicks = [{ nick: { _tag: 'Some', value: 'Ada' } }, { nick: { _tag: 'None' } }];
    expect(await run(corrected, rowsOf('users'))).toMatchObject(nicks);
    expect(await run(corrected, dataIn('names'))).toEqual(nicks);
  });

  it('once a further step corrects the result of a wrong one', async () => {
    const { run } = copyOf('step');
    const withStep = (step: (row: Row) => Row) => ({
      ...emails,
      migrate: { users: { ...emails.migrate.users, 3: step } },
    });
    await expect(run(withStep((row) => row))).rejects.toMatchObject({ reason: 'MigratedRowInvalid', key: ['ada'] });
    const corrected = withStep((row) => ({ ...row, email: String(row['email']).replace(/.*<(.*)>/, '$1') }));
    expect(await run(corrected, rowsOf('users'))).toEqual(
      ['ada', 'bob'].map((id) => ({ id, email: `${id}@example.org` })),
    );
  });

  it('once a further upgrade moves the rows of a rollback', async () => {
    const { run, bytes } = copyOf('upgrade');
    const stored = bytes();
    await expect(run(addresses('move'))).rejects.toMatchObject({ reason: 'RowsNotUpgraded', table: 'customers' });
    expect(bytes()).toBe(stored);
    const all = [{ street: 'Mill Lane' }, { street: 'High Street' }, { street: 'New Road' }];
    for (const _ of ['runs it', 'has run it'])
      expect(await run(addresses('move', 'again'), rowsOf('addresses'))).toMatchObject(all);
  });
});

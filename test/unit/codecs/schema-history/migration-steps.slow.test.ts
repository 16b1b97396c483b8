import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { event } from '../../../../src/entries/index.js';
import {
  dataIn,
  emit,
  openRelease,
  put,
  releaseFolder,
  rowsOf,
  rowsWith,
  text,
} from '../../../support/stores/releases.js';
import type { Row } from '../../../random/model/harness/store-types.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();
allowWarnings('NameSuspicious');

const users = (fields: z.ZodRawShape, options?: object) => ({ tables: { users: rowsWith(fields, options) } });
const toCents = { users: { 2: ({ euros, ...rest }: Row) => ({ ...rest, cents: 100 * Number(euros) }) } };

describe.each([
  ['without snapshots', false],
  ['with a snapshot of each release', true],
])('a migration step, %s', (_, snapshots) => {
  it('gets a row with the aliases and defaults of the release before it', async () => {
    const { run } = releaseFolder(snapshots);
    await run(users({ tel: text, euros: z.int() }), put('users', { id: 'a', tel: '1', euros: 2 }));
    const fields = { phone: { aliases: ['tel'] }, level: { default: 5 } };
    await run(users({ phone: text, level: z.int(), euros: z.int() }, { fields }));
    const third = { ...users({ phone: text, level: z.int(), cents: z.int() }), migrate: toCents };
    expect(await run(third, rowsOf('users'))).toEqual([{ id: 'a', phone: '1', level: 5, cents: 200 }]);
  });

  it('keeps the removed fields of list items that it changes', async () => {
    const { run } = releaseFolder(snapshots);
    const lines = (fields: z.ZodRawShape) => users({ lines: z.array(z.object(fields)) });
    await run(
      lines({ n: z.int(), note: text }),
      put('users', {
        id: 'a',
        lines: [
          { n: 1, note: 'x' },
          { n: 2, note: 'y' },
        ],
      }),
    );
    await run(lines({ n: z.int() }));
    const step = (row: Row) => ({ ...row, lines: (row['lines'] as Row[]).map(({ n }) => ({ n: String(n) })) });
    const migrate = { users: { 2: step } };
    await run({ ...lines({ n: z.string() }), migrate });
    const [row] = await run({ ...lines({ n: z.string(), note: text }), migrate }, rowsOf('users'));
    expect(row!['lines']).toEqual([
      { n: '1', note: 'x' },
      { n: '2', note: 'y' },
    ]);
  });

  it('may pass on a field that a hotfix of the release before it has added', async () => {
    const { run, log } = releaseFolder(snapshots);
    const second = (more = {}) => ({ ...users({ cents: z.int(), ...more }), migrate: toCents });
    await run(users({ euros: z.int() }), put('users', { id: 'a', euros: 1 }));
    // A snapshot of it would close the way back.
    await (await openRelease(second(), log)).close();
    await run(users({ euros: z.int(), note: text }), put('users', { id: 'b', euros: 2, note: 'n' }));
    expect(await run(second(), rowsOf('users'))).toEqual([
      { id: 'a', cents: 100 },
      { id: 'b', cents: 200 },
    ]);
    expect((await run(second({ note: text }), rowsOf('users')))[1]).toEqual({ id: 'b', cents: 200, note: 'n' });
  });

  it('can read former names and removed fields, and the removed values are preserved afterwards', async () => {
    const { run } = releaseFolder(snapshots);
    await run(users({ tel: text, note: text }), put('users', { id: 'a', tel: '1', note: 'n' }));
    await run(users({ phone: text }, { fields: { phone: { aliases: ['tel'] } } }));
    const migrate = { users: { 2: ({ id, tel, note }: Row) => ({ id, both: [tel, note].join('') }) } };
    expect(await run({ ...users({ both: text }), migrate }, rowsOf('users'))).toEqual([{ id: 'a', both: '1n' }]);
    const again = { ...users({ both: text, note: text }), migrate };
    expect(await run(again, rowsOf('users'))).toEqual([{ id: 'a', both: '1n', note: 'n' }]);
  });

  it('need not change when later releases rename, add or drop fields', async () => {
    const { run } = releaseFolder(snapshots);
    await run(users({ tel: text, euros: z.int() }), put('users', { id: 'a', tel: '1', euros: 2 }));
    await run({ ...users({ tel: text, cents: z.int() }), migrate: toCents, drop: ['users.euros'] });
    const fields = { sum: { aliases: ['cents'] }, level: { default: 1 } };
    const later = { ...users({ sum: z.int(), level: z.int() }, { fields }), migrate: toCents, drop: ['users.tel'] };
    const seen = await run(later, async (store) => [rowsOf('users')(store), (await store.batch(1)).changes[0]!.after]);
    expect(seen).toEqual([[{ id: 'a', sum: 200, level: 1 }], { id: 'a', sum: 200, level: 1 }]);
  });

  it.each([false, true])(
    'of an event gets the time and meta of its batch, with streams as state: %s',
    async (streamsAsState) => {
      const { run } = releaseFolder(snapshots);
      await run({ streamsAsState, events: { Paid: z.object({}) }, clock: () => 1234 }, (store) =>
        store.transact((tx) => tx.emit('Paid', {}, { stream: 's' }), { meta: { actor: 'ada' } }),
      );
      const Paid = event(z.object({ at: z.number(), by: z.string() }), {
        migrate: { 2: (_data, { at, meta }) => ({ at, by: meta['actor'] }) },
      });
      expect(await run({ streamsAsState, events: { Paid } }, dataIn('s'))).toEqual([{ at: 1234, by: 'ada' }]);
    },
  );

  it('keeps an older release out once rows have its version, and says which side is older', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    const first = users({ euros: z.int() });
    await run(first, put('users', { id: 'a', euros: 2 }));
    await run({ ...users({ cents: z.int() }), migrate: toCents }, put('users', { id: 'b', cents: 1 }));
    const before = bytes();
    const message = expect.stringMatching(/^this release is older than the (log|snapshot).*Deploy a release/);
    await expect(run(first)).rejects.toMatchObject({ code: 'SchemaIncompatible', reason: 'ReleaseTooOld', message });
    expect(bytes()).toBe(before);
  });

  it('applies to events in the state that a release without their type has kept', async () => {
    const { run } = releaseFolder(snapshots);
    const withTypes = (more: object) => ({ streamsAsState: true, events: { Other: z.object({}), ...more } });
    await run(withTypes({ Paid: z.object({ euros: z.int() }) }), emit('Paid', { euros: 1 }));
    await run(withTypes({}), emit('Other', {}));
    const Paid = event(z.object({ cents: z.int() }), { migrate: toCents.users });
    expect(await run(withTypes({ Paid }), dataIn('s'))).toEqual([{ cents: 100 }, {}]);
  });
});

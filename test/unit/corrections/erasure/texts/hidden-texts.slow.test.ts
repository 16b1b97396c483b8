import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { event, projection } from '../../../../../src/entries/index.js';
import type { Row, Store } from '../../../../random/model/harness/store-types.js';
import { dataIn, emit, put, releaseFolder, rowsWith, text } from '../../../../support/stores/releases.js';
import { openAsRollbacks } from '../../../../support/stores/omissions.js';
import { eraseKeeping } from '../../../../support/stores/erase-as-advised.js';

openAsRollbacks();
const tables = { users: rowsWith({ mail: text }) };
const user = put('users', { id: 'u1', mail: 'SECRET' });
const erase = (store: Store) => eraseKeeping(store, { table: 'users', key: 'u1' }, { eraseIn: ['all:undefined'] });
const save = (store: Store) => store.saveSnapshot();

describe.each([
  [false, false],
  [true, false],
  [true, true],
])('a declared event, with snapshots: %s, and streams as state: %s', (snapshots, streamsAsState) => {
  const release = (shape: z.ZodRawShape, options?: object) => {
    const personal = { table: 'users', key: 'who', fields: { kg: 0 } };
    const Sent = event(z.object({ who: z.string(), kg: z.int(), ...shape }), { personal, ...options } as never);
    return { tables, streamsAsState, events: { Sent } };
  };

  it('loses old texts in removed fields at any depth, and keeps those in defined ones', async () => {
    const { run } = releaseFolder(snapshots);
    const older = release({ mail: text, items: z.array(z.object({ label: text, to: text })) });
    const data = { who: 'u1', kg: 5, mail: 'to SECRET', items: [{ label: 'SECRET', to: 'SECRET' }] };
    await run(older, user, emit('Sent', data));
    const receipt = await run(release({ items: z.array(z.object({ label: text })) }), erase);
    expect(receipt).toMatchObject({ kept: [{ place: 'event:Sent.items' }] });
    expect(await run(older, dataIn('s'))).toEqual([
      { who: 'erased', kg: 0, mail: 'to erased', items: [{ label: 'SECRET', to: 'erased' }] },
    ]);
  });

  it('loses old texts in fields that a migration step leaves out', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    await run(release({ mail: text }), user, emit('Sent', { who: 'u1', kg: 0, mail: 'SECRET' }));
    const newer = release({}, { migrate: { 2: ({ who, kg }: Row) => ({ who, kg }) } });
    expect(await run(newer, erase, save, dataIn('s'))).toEqual([{ who: 'erased', kg: 0 }]);
    expect(bytes()).not.toContain('SECRET');
  });

  it('does not affect a projection if only a removed field changes', async () => {
    const { run, bytes } = releaseFolder(snapshots);
    await run(release({ mail: text }), user, emit('Sent', { who: 'u2', kg: 5, mail: 'SECRET' }));
    const { events } = release({});
    const seen = projection({
      name: 'seen',
      events,
      tables: { seen: rowsWith() },
      on: { Sent: (tx) => void tx.seen.put({ id: 'any' }) },
    });
    const receipt = await run({ tables, streamsAsState, events, projections: [seen] }, (store) =>
      store.erase(
        { table: 'users', key: 'u1' },
        { eraseIn: [{ place: 'all:undefined', by: 'mail' }], texts: ['SECRET'] },
      ),
    );
    expect(receipt).toMatchObject({ refolded: [], kept: [] });
    expect(bytes()).not.toContain('SECRET');
  });
});

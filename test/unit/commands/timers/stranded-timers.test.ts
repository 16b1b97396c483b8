import { describe, expect, it } from 'vitest';

import { openStore, planRelease, schedule } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, tables } from '../../../support/stores/reminders.js';

describe('a release without events', () => {
  it('reports waiting timers in its plan, when it opens, and when another release sets them', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' });
    const errors: unknown[] = [];
    const release = { tables, log, retain: 'all' as const, onError: (error: unknown) => void errors.push(error) };
    await using running = await openStore(release);
    await using full = await openStore({ tables, events, log, timers: 'manual', onError() {}, retain: 'all' });
    await full.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: 0, key: 'a' }));
    await full.transact((tx) => schedule(tx, 'Reminded', { text: 'b' }, { at: 0, repeat: 'unknown' }));
    expect(await planRelease(release)).toMatchObject({
      problems: [expect.stringMatching(/and 1 more would be parked.*Reminded/)],
      goingBack: 'unsafe',
    });
    await running.sync();
    await (await openStore(release)).close();
    expect(errors).toMatchObject([{ code: 'TimersStranded' }, { reason: 'TimersStranded' }]);
    expect(await full.fireTimers()).toEqual({ fired: 1, parked: 1 });
    expect((await planRelease(release)).problems).toEqual([]);
  });
});

import { describe, expect, it, vi } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { fakeMinutes } from '../../../support/async/fake-time.js';
import { events, mailsTo, tables } from '../../../support/effects/mail-effects.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const failing = mailsTo(() => Promise.reject(new Error('down')), { retry: { firstMs: 1e7, maxMs: 1e7 } });
const old = { tables, events, effects: [failing], retain: 'all', environment: 'test', onError() {} } as const;
const missing = { reason: 'EffectMissing', effect: 'mails' };

function shared(writers: 'one' | 'many') {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers, takeoverMs: 30_000 });
}

describe.each([
  ['renamed', [mailsTo(() => undefined, { name: 'letters' })]],
  ['removed', []],
])('the due deliveries of an effect that was %s', (_, effects) => {
  it.each([
    ['its own', () => new MemoryMedium().plan()],
    ['a shared', () => shared('one')],
  ])('are reported by the only writer of %s log', async (_kind, createLog) => {
    const log = createLog();
    const { onError, warnings } = collectWarnings();
    const first = await openStore({ ...old, log });
    await first.transact((tx) => tx.emit('Opened', { id: 't1' }));
    await first.close();
    const ofCommandLine = { ...log, runsEffects: false };
    await (await openStore({ ...old, effects, log: ofCommandLine, onError })).close();
    expect(await warnings()).toEqual([]);
    await (await openStore({ ...old, effects, log, onError })).close();
    expect(await warnings()).toMatchObject([missing]);
  });

  it('are reported on a multi-writer log only when no writer runs the effect', async () => {
    const pass = fakeMinutes();
    // A writer may have to wait for its turn, also while it opens or closes.
    vi.setTimerTickMode('interval');
    const log = shared('many');
    const errors: unknown[] = [];
    await using worker = await openStore({ ...old, log });
    await worker.transact((tx) => tx.emit('Opened', { id: 't1' }));
    await using web = await openStore({ ...old, effects, log, onError: (error) => void errors.push(error) });
    await pass(8);
    expect(errors).toEqual([]);
    await worker.close();
    await web.sync();
    await pass(2);
    expect(errors).toMatchObject([missing]);
  });
});

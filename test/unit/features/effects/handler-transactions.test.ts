import { describe, expect, it } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { events, mailsTo, tables, type Handler } from '../../../support/effects/mail-effects.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

describe.each(['transact', 'transactAsync'] as const)('a handler that calls %s', (method) => {
  it.each([
    [true, []],
    [false, [{ reason: 'WriteNotAwaited', effect: 'mails', event: 'Opened' }]],
  ])('is reported unless it awaits that: %s', async (awaits, expected) => {
    const { onError, warnings } = collectWarnings();
    const handler: Handler = async (id) => {
      const written: Promise<unknown> =
        method === 'transact'
          ? store.transact((tx) => tx.tickets.insert({ id }))
          : store.transactAsync((tx) => Promise.resolve(tx.tickets.insert({ id })));
      if (awaits) await written;
    };
    const log = new MemoryMedium().plan();
    await using store = await openStore({
      tables,
      events,
      effects: [mailsTo(handler)],
      log,
      onError,
      environment: 'test',
    });
    await store.transact((tx) => tx.emit('Opened', { id: 't1' }));
    await store.effects.idle();
    expect(await warnings()).toMatchObject(expected);
  });
});

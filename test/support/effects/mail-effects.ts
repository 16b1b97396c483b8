import * as t from 'io-ts';

import { effects, event, table, type EffectContext, type EffectOptions } from '../../../src/entries/index.js';
import { platform } from '../../../src/platform/platform.js';

// A store whose events send mails.

export const tables = { tickets: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const ofTicket = () => event(t.strict({ id: t.string }), { personal: { table: 'tickets', key: 'id', fields: {} } });
export const events = { Opened: ofTicket(), Closed: ofTicket() };

export type Handler = (id: string, context: EffectContext) => unknown;

/** An effect that calls a handler with the id of each ticket that is opened. */
export const mailsTo = (handler: Handler, options: Partial<EffectOptions<typeof events>> = {}) =>
  effects({
    name: 'mails',
    events,
    retry: { firstMs: 0 },
    on: { Opened: ({ data }, context) => handler(data.id, context) },
    ...options,
  });

/** A promise that a test settles. */
export function gate() {
  let open = (): void => {};
  const passed = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { passed, open };
}

/** Lets everything happen that waits for no timer, in several turns of the event loop. */
export const settle = async () => {
  for (let turns = 0; turns < 5; turns++) {
    await new Promise((resolve) => setTimeout(resolve, 1));
    // On a busy machine, several timers can fire in one turn.
    await platform.pause();
  }
};

import { serve, type ServedHandler } from 'memoir/server';

import { commands, guest } from './model';
import { getStore } from './store';

let handler: ServedHandler | undefined;

/** The route and the pages read through this, so the same access rules hold for both. */
export async function getHandler(): Promise<ServedHandler> {
  const store = await getStore();
  if (handler === undefined) {
    handler = serve(store, {
      prefix: '/api',
      commands,
      access: { tasks: { read: true } },
      authenticate: () => ({ user: guest }),
    });
    // Next.js ends only when all responses have ended, and the streams of clients do not end by themselves.
    for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => handler?.close());
  }
  return handler;
}

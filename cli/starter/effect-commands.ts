// Lets effects run commands. They are defined in schema.ts, and can start before app.ts has created the handler.
import type { RunOptions } from 'memoir/server';

import type { User } from './login.ts';

interface Handler {
  run(name: string, input: unknown, options: RunOptions<User>): Promise<unknown>;
}

let resolveFirst: (handler: Handler) => void;
let current = new Promise<Handler>((resolve) => (resolveFirst = resolve));

export const effectCommands = {
  /** An effect can be retried after its `id` is forgotten, so its command must be safe to repeat. */
  run: async (name: string, input: unknown, options: RunOptions<User>) => (await current).run(name, input, options),

  connect(handler: Handler): void {
    resolveFirst(handler);
    current = Promise.resolve(handler);
  },
};

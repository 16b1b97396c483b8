import { MemoirError, openStore, type LogPlan, type StandbyOptions } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { serve } from 'memoir/server';

import { commands } from './commands.ts';
import type { Config } from './config.ts';
import { effectCommands } from './effect-commands.ts';
import { tokenLogin } from './login.ts';
import * as schema from './schema.ts';

/** The outcomes of your API's commands stay in memory, so that a retry runs only once. See "Capacity" in README.md. */
export const outcomeOptions = {
  retention: { idMs: 6 * 60_000, sessionMs: 14 * 24 * 3_600_000 },
  // One user gets at most half of the store's bytes, so raise both.
  limits: { outcomeBytesPerUser: 60 * 2 ** 20, outcomeBytesPerStore: 120 * 2 ** 20 },
};

let quietUntil = 0;

/** Receives warnings and background failures. Send them to your error tracker before you go live. */
export function onError(error: unknown): void {
  // A full table can refuse thousands of commands, so log one of them a minute.
  if (error instanceof MemoirError && error.reason === 'QuotaExceeded') {
    if (process.uptime() < quietUntil) return;
    quietUntil = process.uptime() + 60;
  }
  console.error(error);
}

export type App = Awaited<ReturnType<typeof openApp>>;

export async function openApp(
  { dir, isDeployed, environment, secret, tokens, codeVersion }: Config,
  log: LogPlan = fileLog({ dir }),
  standby: StandbyOptions | false = false,
) {
  const store = await openStore({
    ...schema,
    log,
    environment, // if you add effects, such as emails, a staging copy of this log does not send them
    codeVersion,
    // The sender of a webhook retries for days, so `store.run` remembers ids for longer than the API does.
    retention: { idMs: 7 * 24 * 3_600_000 },
    outcomeBytesMax: outcomeOptions.limits.outcomeBytesPerStore,
    // During a deploy, the old process still has the folder.
    ...(standby ? { standby } : { waitForLock: isDeployed ? 30_000 : 0 }),
    onError,
  });
  try {
    const handler = serve(store, {
      commands,
      ...outcomeOptions,
      authenticate: tokenLogin(tokens),
      // A table without a rule is hidden. Its history and `changes` are too, unless the rule has `past`.
      access: { tasks: { read: (user) => ({ owner: user.id }) } },
      secret, // clients resume after a restart, instead of downloading their rows again
      onError,
    });
    effectCommands.connect(handler);
    return { store, handler };
  } catch (error) {
    await store.close(); // releases the folder, and the claim on a backup
    throw error;
  }
}

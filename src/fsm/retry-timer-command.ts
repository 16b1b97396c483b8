import * as t from 'io-ts';

import type { AnyCommand } from '../features/commands/command-types.js';
import type { MachineSetup } from '../store/facade.js';

/** The built-in command that retries a parked timer. Only the machines of nodes have it, from `WRITE_SET_RULES` on. */
export const RETRY_TIMER = 'memoir.retry-timer';

export function retryTimerCommand({ timers }: MachineSetup): AnyCommand {
  return { codec: t.string, handler: (tx, key: string) => timers.retry(tx, key), options: {} };
}

import * as t from 'io-ts';

import type { AnyCommand } from '../features/commands/command-types.js';

/** The built-in command that changes the outbox. Only the machines of nodes have it. */
export const OUTBOX = 'memoir.outbox';

const Outcome = t.strict({
  key: t.string,
  parked: t.union([t.strict({ attempts: t.Int, error: t.string }), t.null]),
});

const Change = t.union([
  t.strict({ kind: t.literal('outcomes'), outcomes: t.readonlyArray(Outcome) }),
  t.strict({ kind: t.literal('retry'), key: t.string }),
  t.strict({ kind: t.literal('skip'), key: t.string }),
  t.strict({ kind: t.literal('resume'), lineage: t.string, from: t.number }),
]);

/** `MachineEffects` applies outbox entries. This handler only gets those that arrive after all effects are removed. */
export function outboxCommand(): AnyCommand {
  return { codec: t.strict({ effect: t.string, change: Change }), handler: () => undefined, options: {} };
}

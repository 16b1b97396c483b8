import { join } from 'node:path';

import type { MemoirError } from 'memoir';
import { openNode, type Consensus, type ConsensusPlan } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { serve } from 'memoir/server';

import type { Config } from '../config.ts';
import { tokenLogin } from '../login.ts';
import { access } from './definitions/access.ts';
import { commands } from './definitions/commands.ts';
import { createEffects, type Run } from './definitions/effects.ts';
import * as schema from './definitions/schema.ts';

/** The outcomes of commands stay in memory, so that a retry runs only once. See "Capacity" in README.md. */
export const outcomeOptions = {
  retention: { idMs: 6 * 60_000, sessionMs: 14 * 24 * 3_600_000 },
  // One user gets at most half of the store's bytes, so raise both.
  limits: { outcomeBytesPerUser: 128 * 2 ** 20, outcomeBytesPerStore: 256 * 2 ** 20 },
};

let quietUntil = 0;

/** Receives warnings and background failures, such as a halted node. Send them to your error tracker. */
export function onError(error: unknown): void {
  // A full table can refuse thousands of commands, so log one of them a minute.
  const { code } = (error ?? {}) as Partial<MemoirError>;
  if (code === 'BatchTooLarge') {
    if (process.uptime() < quietUntil) return;
    quietUntil = process.uptime() + 60;
  }
  console.error(error);
}

export async function openApp<K extends Consensus>(config: Config, consensus: ConsensusPlan<K>) {
  const run: Run = async (name, input, options) => {
    await opening; // an effect can be due while the node starts
    return handler.run(name, input, options);
  };
  const opening = openNode({
    ...schema,
    commands,
    effects: createEffects(run),
    consensus,
    log: fileLog({ dir: join(config.dir, 'state') }),
    environment: config.environment,
    codeVersion: config.codeVersion,
    onError,
  });
  const node = await opening;
  const handler = serve(node, {
    commands,
    access,
    ...outcomeOptions,
    authenticate: tokenLogin(config.tokens),
    secret: config.secret, // lets a client resume on another node
    onError,
  });
  return { node, handler };
}

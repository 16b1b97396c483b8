// The server's side of a deploy. The supervisor starts it with `--supervised`, and with a channel for messages.
import { on } from 'node:events';

import type { StandbyOptions } from '../../store/facade.js';

/** What a server tells its supervisor, which sends only the strings `open`, `ping` and `drain`. */
export type ServerMessage =
  | { readonly kind: 'ready' }
  | { readonly kind: 'warm' }
  | { readonly kind: 'notWarm'; readonly reason: string }
  | {
      readonly kind: 'listening';
      readonly port: number;
      readonly lineage: string | undefined;
      /** The server has filled an empty folder from its backup. */
      readonly isDownloaded: boolean;
    }
  | { readonly kind: 'pong'; readonly isRewriting: boolean }
  | { readonly kind: 'tooOld' }
  | { readonly kind: 'restart' };

/** The variable that tells a server how many of its predecessors in a row have restarted because their log failed. */
export const RESTARTS_VARIABLE = 'MEMOIR_RESTARTS';

/** How long running requests may delay a stop, counted from `drain`. Both sides apply this limit. */
export const DRAIN_MS_MAX = 5000;

const ORPHAN_MS_MAX = 10_000;

export function isSupervised(): boolean {
  return process.argv.includes('--supervised');
}

/** Does nothing without a supervisor. */
export async function tellSupervisor(message: ServerMessage): Promise<void> {
  if (isSupervised()) await new Promise((resolve) => process.send!(message, resolve));
}

/** Resolves when the supervisor lets this process open the folder. Until then, it can restart the old release. */
export async function waitForTurn(): Promise<void> {
  const messages = on(process, 'message');
  await tellSupervisor({ kind: 'ready' });
  for await (const [message] of messages) if (message === 'open') break;
}

/** Shows the supervisor that the event loop runs, and whether a deploy must wait for an erasure or a restore. */
export function answerPings(isRewriting: () => boolean): void {
  process.on('message', (message) => {
    if (message === 'ping') void tellSupervisor({ kind: 'pong', isRewriting: isRewriting() });
  });
}

/** The option `standby` of `openStore`: loads the data while the old release still has the folder. */
export function standbyOptions(signal: AbortSignal): StandbyOptions | false {
  const onChange: StandbyOptions['onChange'] = (state) =>
    void tellSupervisor(state.isWarm ? { kind: 'warm' } : { kind: 'notWarm', reason: state.reason });
  return isSupervised() && { onChange, signal };
}

/** Stops this process if the supervisor is killed, so that the next supervisor finds the folder free. */
export function stopWithSupervisor(): void {
  if (!process.connected) process.exit(1);
  process.on('disconnect', () => {
    process.kill(process.pid, 'SIGTERM');
    setTimeout(() => process.exit(1), ORPHAN_MS_MAX);
  });
}

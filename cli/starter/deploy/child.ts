// The server's side of a deploy. The supervisor starts main.ts with `--supervised`, and with a channel for messages.
import { on } from 'node:events';

import { MemoirError, type StandbyOptions } from 'memoir';

export type ChildMessage =
  | { readonly kind: 'ready' }
  | { readonly kind: 'warm' }
  | { readonly kind: 'notWarm'; readonly reason: string }
  | { readonly kind: 'listening'; readonly port: number }
  | { readonly kind: 'tooOld' };

const ORPHAN_MS_MAX = 10_000;

export const isSupervised = process.argv.includes('--supervised');

/** Does nothing without a supervisor. */
export async function tellSupervisor(message: ChildMessage): Promise<void> {
  if (isSupervised) await new Promise((resolve) => process.send!(message, resolve));
}

/** Resolves when the supervisor lets this process open the folder. Until then, it can restart the old release. */
export async function waitForTurn(): Promise<void> {
  const messages = on(process, 'message');
  process.channel!.ref();
  await tellSupervisor({ kind: 'ready' });
  for await (const [message] of messages) if (message === 'open') break;
  process.channel!.unref();
}

/** The option `standby` of `openStore`: loads the data while the old release still has the folder. */
export function standbyOptions(signal: AbortSignal): StandbyOptions | false {
  const onChange: StandbyOptions['onChange'] = (state) =>
    void tellSupervisor(state.isWarm ? { kind: 'warm' } : { kind: 'notWarm', reason: state.reason });
  return isSupervised && { onChange, signal };
}

export async function reportFailedStart(error: unknown): Promise<void> {
  if (error instanceof MemoirError && error.reason === 'ReleaseTooOld') await tellSupervisor({ kind: 'tooOld' });
}

/** Stops this process if the supervisor is killed, so that the next supervisor finds the folder free. */
export function stopWithSupervisor(): void {
  if (!process.connected) process.exit(1);
  process.on('disconnect', () => {
    process.kill(process.pid, 'SIGTERM');
    setTimeout(() => process.exit(1), ORPHAN_MS_MAX).unref();
  });
  process.channel!.unref();
}

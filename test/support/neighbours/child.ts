import { fork } from 'node:child_process';
import { once } from 'node:events';

import { buildProgram } from '../processes/build-program.js';
import type { Controls } from './offer.js';

/** Starts a file of this folder that calls `offer`. */
export async function startChild<C extends Controls>(file: string, args: readonly number[], execArgv: string[] = []) {
  const program = await buildProgram(`test/support/neighbours/${file}.ts`);
  const child = fork(program, args.map(String), { execArgv });
  const exited = once(child, 'exit');
  const failed = exited.then(([status, signal]) =>
    Promise.reject(new Error(`${file} has exited with ${status ?? signal}`)),
  );
  const answer = async () => ((await Promise.race([once(child, 'message'), failed]))[0] as { value: never }).value;
  await answer();
  return {
    ask<N extends keyof C>(name: N, ...rest: Parameters<C[N]>): Promise<Awaited<ReturnType<C[N]>>> {
      child.send([name, ...rest]);
      return answer();
    },
    async stop(): Promise<void> {
      if (child.connected) child.disconnect();
      await exited;
    },
  };
}

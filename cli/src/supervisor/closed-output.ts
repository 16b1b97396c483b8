import { ignoreClosedOutput } from 'memoir/internal';

/** Other commands exit when their output is closed. A supervisor must keep serving, and a deploy needs its result. */
export function outliveOutput(): void {
  process.stdout.removeAllListeners('error');
  ignoreClosedOutput();
}

import { settlesWithin } from '../../core/facade.js';

const FLUSH_MS_MAX = 500;

/**
 * Keeps the process running when its output cannot be written, as after the reader of a pipe has exited. Node reports
 * that as an `error` event, which is fatal without a listener.
 */
export function ignoreClosedOutput(): void {
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
}

/** Writes to a pipe can be asynchronous, and `process.exit` drops them: see "A note on process I/O" in Node's docs. */
export async function flushOutput(): Promise<void> {
  const written = [process.stdout, process.stderr].map((stream) => new Promise((done) => stream.write('', done)));
  await settlesWithin(FLUSH_MS_MAX, Promise.all(written));
}

import { cpSync } from 'node:fs';
import { join } from 'node:path';

import { testFolder } from '../../../test/support/folders/temporary-folders.js';
import { run } from '../../src/run.js';
import type { Terminal } from '../../src/output/terminal.js';

export const root = join(import.meta.dirname, '../../..');

interface Ended {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

interface Session {
  readonly columns?: number;
  readonly signal?: AbortSignal;
  readonly input?: AsyncIterable<Uint8Array>;
  /** Called with each text that is written. */
  readonly onWrite?: (text: string) => void;
  readonly onWarn?: (line: string) => void;
  /** Receives binary output, which is not part of `out`. */
  readonly onBytes?: (bytes: Uint8Array) => unknown;
  readonly onProgress?: (line: string) => unknown;
}

async function* nothing(): AsyncGenerator<Uint8Array> {
  // no input
}

/** Runs a command line in this process. */
export async function memoirIn(session: Session, ...args: readonly string[]): Promise<Ended> {
  let [out, err] = ['', ''];
  const terminal: Terminal = {
    columns: session.columns,
    signal: session.signal ?? new AbortController().signal,
    input: session.input ?? nothing(),
    progress: (line) => void session.onProgress?.(line),
    warn(line) {
      err += `${line}\n`;
      session.onWarn?.(line);
    },
    async write(output) {
      if (typeof output === 'string') {
        out += output;
        session.onWrite?.(output);
      } else session.onBytes?.(output);
      await Promise.resolve();
    },
  };
  return { code: await run(args, terminal), out, err };
}

export const memoir = (...args: readonly string[]): Promise<Ended> => memoirIn({}, ...args);

/** The JSON values that a command prints, one a line. */
export function valuesIn<A = Readonly<Record<string, unknown>>>({ out }: Ended): A[] {
  return out
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as A);
}

/** A copy of a folder in test/compatibility/golden. */
export function golden(path: string): string {
  const dir = join(testFolder(), 'data');
  cpSync(join(root, 'test/compatibility/golden', path), dir, { recursive: true });
  return dir;
}

import { closeSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { resolve } from 'node:path';

import type { CrashNote } from '../host/consensus.js';

/** Stores the crash note in a file in Raft's folder. It needs no sync, because the page cache outlives the process. */
export function crashFile(dir: string): CrashNote {
  // raftd/diagnosis.go writes the same file.
  const path = resolve(dir, 'applying');
  let file: number | undefined;
  return {
    read: () => attempt(() => readFileSync(path, 'utf8').split('\n')[0]) ?? '',
    write: (line) => void attempt(() => writeSync((file ??= openSync(path, 'w', 0o600)), `${line}\n`, 0)),
    close: () => attempt(() => (file === undefined ? undefined : closeSync(file))),
    delete: () => attempt(() => rmSync(path)),
  };
}

/** The file is only for diagnosis, so its errors must not stop a node. */
function attempt<A>(work: () => A): A | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}

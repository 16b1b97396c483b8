// Empty temporary folders, which differ in when they are removed. Their names are short, because the path of a Unix
// socket has at most about 100 bytes. Code that also runs outside Vitest cannot import this file.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { aroundAll, onTestFinished } from 'vitest';

/** On a busy machine, removing a large folder can take longer than a hook usually may. */
const NO_TIMEOUT = 0;

/** Retries, because a process that was just killed can still add a file. */
const remove = (path: string): void => rmSync(path, { recursive: true, force: true, maxRetries: 10 });

/**
 * A folder for one test. It is removed after all `afterEach` hooks, and after the `onTestFinished` hooks that are
 * registered later than this call. Call it in a test or in `beforeEach`, but not in a concurrent test, where Vitest
 * cannot tell which test is calling.
 */
export function testFolder(): string {
  const path = folderIn(tmpdir());
  onTestFinished(() => remove(path), NO_TIMEOUT);
  return path;
}

/**
 * A folder for all tests of a file or of a `describe`. Call it at their top, and not in a hook or at the top of a
 * shared module. The folder exists from before the first `beforeAll` hook until after the last `afterAll` hook.
 */
export function suiteFolder(): string {
  const path = folderIn(tmpdir());
  remove(path); // only its name is needed yet, and no hook would remove it if all tests are skipped
  aroundAll(async (runSuite) => {
    mkdirSync(path, { mode: 0o700 });
    await runSuite().finally(() => remove(path));
  }, NO_TIMEOUT);
  return path;
}

/** A folder that is removed with its parent. */
export function folderIn(parent: string): string {
  return mkdtempSync(join(parent, 'memoir-'));
}

/** A folder that its owner removes, such as at the end of each run of a property. */
export class OwnedFolder implements Disposable {
  readonly path = folderIn(tmpdir());

  remove(): void {
    remove(this.path);
  }

  [Symbol.dispose](): void {
    this.remove();
  }
}

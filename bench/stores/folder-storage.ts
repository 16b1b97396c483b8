import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { fileLogs } from 'memoir/stores';

import { TEMPLATE, type Storage } from './storage.js';
import { nameOf } from './tenants.js';

const run = promisify(execFile);

export class FolderStorage implements Storage {
  readonly logs: Storage['logs'];
  readonly #root: string;

  constructor(parent: string) {
    this.#root = mkdtempSync(join(parent, 'stores-'));
    // Otherwise, each copy would get a new lineage when it first opens, which is work that a real store does not have.
    this.logs = fileLogs({ dir: this.#root, isCopy: false });
  }

  async copyTemplate(count: number): Promise<number> {
    const [stores, wake] = [join(this.#root, 'stores'), join(this.#root, 'wake')];
    const template = join(stores, TEMPLATE);
    const names = readdirSync(template);
    const bytes = ['.', ...names].reduce((sum, name) => sum + 512 * statSync(join(template, name)).blocks, 0);
    const { bavail, bsize } = statfsSync(stores);
    if (bavail * bsize < 2 * count * bytes) throw new Error(`${stores} needs ${2 * count * bytes} free bytes`);
    const files = names.map((name) => ({ name, contents: readFileSync(join(template, name)) }));
    const wakeFiles = readdirSync(wake);
    for (let i = 0; i < count; i++) {
      mkdirSync(join(stores, nameOf(i)));
      for (const { name, contents } of files) writeFileSync(join(stores, nameOf(i), name), contents);
      for (const name of wakeFiles) writeFileSync(join(wake, name.replace(TEMPLATE, nameOf(i))), '');
    }
    // The first commits must not wait for these files.
    await run('sync', ['--file-system', stores]);
    return bytes;
  }

  counters(): Promise<Record<string, number>> {
    return Promise.resolve({});
  }

  async remove(): Promise<void> {
    await run('rm', ['-r', this.#root]);
  }
}

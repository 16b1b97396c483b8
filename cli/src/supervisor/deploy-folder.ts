// DEPLOY_DIR holds the supervisor's socket, and says which releases to start:
// - The link `current` leads to the release that has served last.
// - The file `unfinished` lists the releases that were allowed to open the data, but have not served. Any of them may
//   have migrated the data, so that `current` cannot start.
// - The file `lineage` identifies the data that `current` has served.
// - The file `empty` says that DATA_DIR has once been found empty, although it should have had those data.
import * as fs from 'node:fs';
import { join, resolve } from 'node:path';

import { messageOf } from 'memoir';

import { EXIT, Failure } from '../failure.js';

/** `sun_path` has 104 bytes on macOS, with a final zero. */
const SOCKET_PATH_BYTES_MAX = 103;

export class DeployFolder {
  readonly socket: string;
  readonly #dir: string;

  constructor(dir = process.env['DEPLOY_DIR']) {
    if (process.platform === 'win32')
      throw new Failure(EXIT.usage, 'The supervisor does not run on Windows. Use "npm run start".');
    if (!dir || !fs.existsSync(dir))
      throw new Failure(EXIT.usage, 'Set DEPLOY_DIR to an existing folder, such as /srv/tasks.');
    this.#dir = resolve(dir);
    this.socket = join(this.#dir, 'deploy.sock');
    if (Buffer.byteLength(this.socket) > SOCKET_PATH_BYTES_MAX)
      throw new Failure(EXIT.usage, 'DEPLOY_DIR is too long for a socket.');
  }

  current(): string | undefined {
    const link = join(this.#dir, 'current');
    return fs.lstatSync(link, { throwIfNoEntry: false }) && resolve(this.#dir, fs.readlinkSync(link));
  }

  /** The oldest comes first. */
  unfinished(): readonly string[] {
    return this.#read('unfinished')?.split('\n').filter(Boolean) ?? [];
  }

  lineage(): string | undefined {
    return this.#read('lineage');
  }

  setLineage(lineage: string): void {
    if (lineage !== '') this.#write('lineage', lineage);
  }

  wasEmpty(): boolean {
    return this.#read('empty') !== undefined;
  }

  noteEmpty(): void {
    this.#write('empty', '');
  }

  addUnfinished(release: string): void {
    const releases = new Set([...this.unfinished(), release]);
    this.#write('unfinished', [...releases].join('\n'));
  }

  /** Records that a release serves, so that no unfinished one is needed. */
  settle(release: string): void {
    if (this.current() !== release) this.#replace('current', (path) => fs.symlinkSync(release, path));
    fs.rmSync(join(this.#dir, 'unfinished'), { force: true });
    this.#sync();
  }

  #read(name: string): string | undefined {
    const file = join(this.#dir, name);
    return fs.existsSync(file) ? fs.readFileSync(file, 'utf8').replace(/\n$/, '') : undefined;
  }

  #write(name: string, text: string): void {
    if (text !== this.#read(name)) this.#replace(name, (path) => fs.writeFileSync(path, `${text}\n`, { flush: true }));
  }

  /** Replaces a file or a link atomically. */
  #replace(name: string, create: (path: string) => void): void {
    const temporary = join(this.#dir, `${name}.tmp`);
    fs.rmSync(temporary, { force: true });
    try {
      create(temporary);
    } catch (cause) {
      throw new Error(`The disk of ${this.#dir} is full or cannot be written (${messageOf(cause)}).`, { cause });
    }
    fs.renameSync(temporary, join(this.#dir, name));
    this.#sync();
  }

  #sync(): void {
    const descriptor = fs.openSync(this.#dir, 'r');
    try {
      fs.fsyncSync(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
  }
}

// DEPLOY_DIR holds the supervisor's socket, and two links to releases:
// - `current` is the release that has served last.
// - `next` is the release of an unfinished deploy. It may have migrated the data already, so a restart tries it first.
import { closeSync, existsSync, fsyncSync, openSync, readlinkSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';

type Link = 'current' | 'next';

/** `sun_path` has 104 bytes on macOS, with a final zero. Node 20 silently truncates a longer path. */
const SOCKET_PATH_BYTES_MAX = 103;

export class DeployFolder {
  readonly socket: string;
  readonly #dir: string;

  constructor(dir = process.env['DEPLOY_DIR']) {
    if (process.platform === 'win32') throw new Error('The supervisor does not run on Windows. Use "npm run start".');
    if (!dir || !existsSync(dir)) throw new Error('Set DEPLOY_DIR to an existing folder, such as /srv/tasks.');
    this.#dir = resolve(dir);
    this.socket = join(this.#dir, 'deploy.sock');
    if (Buffer.byteLength(this.socket) > SOCKET_PATH_BYTES_MAX) throw new Error('DEPLOY_DIR is too long for a socket.');
  }

  get(link: Link): string | undefined {
    try {
      return resolve(this.#dir, readlinkSync(join(this.#dir, link)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      return undefined;
    }
  }

  /** Changes a link atomically. */
  set(link: Link, release: string): void {
    const temporary = join(this.#dir, `${link}.tmp`);
    rmSync(temporary, { force: true });
    symlinkSync(release, temporary);
    renameSync(temporary, join(this.#dir, link));
    this.#sync();
  }

  /** Records that a release serves, which ends an unfinished deploy. */
  settle(release: string): void {
    if (this.get('current') !== release) this.set('current', release);
    rmSync(join(this.#dir, 'next'), { force: true });
    this.#sync();
  }

  #sync(): void {
    const descriptor = openSync(this.#dir, 'r');
    try {
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
  }
}

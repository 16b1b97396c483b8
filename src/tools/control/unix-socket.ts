import { chmod, mkdtemp, rename, rm, stat } from 'node:fs/promises';
import type { Server } from 'node:net';
import { basename, join, relative, resolve } from 'node:path';

import { MemoirError } from '../../core/facade.js';
import { listen, type Endpoint } from './endpoint.js';

/** The longest path of a socket, in bytes: `sun_path` has 104 on macOS and 108 on Linux, with a final zero. */
const PATH_BYTES_MAX = 103;

const SOCKET_NAME = 'control.sock';

/** A socket in the data folder. */
export const unixSocket: Endpoint = {
  async open(server, dir) {
    // Absolute, because the program may change its working folder.
    const path = resolve(socketPath(dir));
    const inode = await createSocket(server, dir, path);
    return async () => {
      // A program that has taken over the folder may have replaced the socket by its own.
      const present = await stat(path).catch(() => undefined);
      if (present?.ino === inode) await rm(path, { force: true });
    };
  },
  async find(dir) {
    // Check that the socket exists first, so that a too long path is an error only if there is a socket to reach.
    await stat(join(dir, SOCKET_NAME));
    return socketPath(dir);
  },
};

/** Returns the inode of the socket. */
async function createSocket(server: Server, dir: string, path: string): Promise<number> {
  // Create the socket in a private folder, so that nobody can connect before its permissions are set. Renaming it then
  // replaces any socket left by a crashed program.
  const hidden = await mkdtemp(join(dir, 'control-'));
  try {
    const first = socketPath(dir, join(basename(hidden), 's'));
    await listen(server, first);
    await chmod(first, 0o600);
    const { ino } = await stat(first);
    await rename(first, path);
    return ino;
  } finally {
    await rm(hidden, { recursive: true, force: true });
  }
}

/** The path of a socket in a data folder, relative to the working folder if that is shorter. */
function socketPath(dir: string, name = SOCKET_NAME): string {
  const absolute = resolve(dir, name);
  const short = relative('', join(dir, name));
  const path = short.length < absolute.length ? short : absolute;
  if (Buffer.byteLength(path) <= PATH_BYTES_MAX) return path;
  const message = `the path ${path} is too long for a socket: change to the data folder or one above it first`;
  throw new MemoirError('OptionInvalid', message, { path: 'dir' });
}

import { createHash, randomUUID } from 'node:crypto';
import { readFile, realpath, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { FILE_MODE } from '../../core/facade.js';
import { listen, type Endpoint } from './endpoint.js';

const TOKEN_FILE = 'control.pipe';

/**
 * A named pipe of Windows, where Node has no Unix sockets. By default, only its creator and administrators may write to
 * it: see "Named Pipe Security and Access Rights" in Microsoft's documentation.
 *
 * Pipes have no folder, so the name comes from a random token in the data folder, and from the path of that folder.
 * So no other user can claim the name first, and a copy of the folder gets another pipe name.
 */
export const namedPipe: Endpoint = {
  async open(server, dir) {
    const folder = await realpath(dir);
    const file = join(folder, TOKEN_FILE);
    const token = randomUUID();
    await listen(server, pipeName(folder, token));
    await writeFile(file, token, { mode: FILE_MODE });
    return async () => {
      // A program that has taken over the folder may have written its own token.
      const present = await readFile(file, 'utf8').catch(() => undefined);
      if (present === token) await rm(file, { force: true });
    };
  },
  find: async (dir) => pipeName(await realpath(dir), await readFile(join(dir, TOKEN_FILE), 'utf8')),
};

function pipeName(folder: string, token: string): string {
  return `\\\\.\\pipe\\memoir-${createHash('sha256').update(`${token} ${folder}`).digest('hex')}`;
}

import type { Server } from 'node:net';

/** Where the program that has a data folder open takes requests. Only its user can send them. */
export interface Endpoint {
  /** Makes `server` listen, replacing any earlier program's endpoint. Returns a function that removes its file. */
  open(server: Server, dir: string): Promise<() => Promise<void>>;
  /** The path to connect to. Rejects with `ENOENT` if no program has left one. */
  find(dir: string): Promise<string>;
}

export function listen(server: Server, path: string): Promise<void> {
  return new Promise((done, reject) => {
    server.once('error', reject);
    server.listen(path, done);
  });
}

import type { Endpoint } from './endpoint.js';
import { namedPipe } from './named-pipe.js';
import { unixSocket } from './unix-socket.js';

export function systemEndpoint(): Endpoint {
  return process.platform === 'win32' ? namedPipe : unixSocket;
}

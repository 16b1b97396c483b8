import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';

/** Forwards requests to a port on loopback, and counts them by method, and the bytes of their bodies. */
export async function countingProxy(port: number) {
  const counts = { PUT: 0, GET: 0, DELETE: 0, sentBytes: 0 };
  const server = createServer((incoming, response) => {
    const { method, url: path, headers } = incoming;
    if (method !== 'PUT' && method !== 'GET' && method !== 'DELETE') throw new Error(`${method} is not counted`);
    counts[method]++;
    const forwarded = request({ host: '127.0.0.1', port, method, path, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    );
    forwarded.on('error', () => response.destroy());
    incoming.on('data', (chunk: Buffer) => (counts.sentBytes += chunk.length)).pipe(forwarded);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { endpoint, counts, [Symbol.dispose]: () => void server.close() };
}

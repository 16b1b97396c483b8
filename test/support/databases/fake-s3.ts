import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

import { onTestFinished, vi } from 'vitest';

type Refusal = readonly [status: number, code: string];

/** A bucket on loopback that can behave like other providers. It sets the `AWS_` variables until the test ends. */
export class FakeS3 {
  readonly objects = new Map<string, Buffer>();
  readonly headers: Record<string, string> = {};
  endpoint = '';
  /** Can refuse a request, or change its headers. */
  before: (request: IncomingMessage, key: string) => Refusal | undefined = () => undefined;

  /** Can replace the answer to a write that has succeeded. */
  afterWrite: (key: string) => Refusal | undefined = () => undefined;

  static async start(): Promise<FakeS3> {
    const fake = new FakeS3();
    const server = createServer((request, response) => void fake.#answer(request, response));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    fake.endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
    const env = {
      AWS_ENDPOINT_URL: fake.endpoint,
      AWS_REGION: 'us-east-1',
      AWS_ACCESS_KEY_ID: 'memoir',
      AWS_SECRET_ACCESS_KEY: 'secret',
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: 'no-config',
      AWS_SHARED_CREDENTIALS_FILE: 'no-credentials',
      AWS_MAX_ATTEMPTS: '1',
    };
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    onTestFinished(() => {
      server.close().closeAllConnections();
      vi.unstubAllEnvs();
    });
    return fake;
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { pathname, searchParams } = new URL(request.url!, this.endpoint);
    const key = pathname.split('/').slice(2).join('/');
    const body = await buffer(request).catch(() => undefined);
    if (body === undefined) return undefined;
    const refuse = (...[status, code]: Refusal) =>
      response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
    const refusal = this.before(request, key);
    if (refusal !== undefined) return refuse(...refusal);
    if (key === '') {
      const keys = [...this.objects.keys()].filter((one) => one.startsWith(searchParams.get('prefix')!));
      const contents = keys.map((one) => `<Contents><Key>${one}</Key></Contents>`);
      return response.end(`<ListBucketResult>${contents.join('')}</ListBucketResult>`);
    }
    if (request.method === 'DELETE') {
      this.objects.delete(key);
      return response.writeHead(204).end();
    }
    const stored = this.objects.get(key);
    const succeed = (bytes: Buffer) => response.writeHead(200, { ...this.headers, etag: `"${hash('md5', bytes)}"` });
    if (request.method === 'GET') return stored ? succeed(stored).end(stored) : refuse(404, 'NoSuchKey');
    const { 'if-match': match, 'if-none-match': noneMatch } = request.headers;
    const differs = match !== undefined && match.replaceAll('"', '') !== (stored && hash('md5', stored));
    if (differs || (noneMatch !== undefined && stored)) return refuse(412, 'PreconditionFailed');
    this.objects.set(key, body);
    const failure = this.afterWrite(key);
    return failure === undefined ? succeed(body).end() : refuse(...failure);
  }
}

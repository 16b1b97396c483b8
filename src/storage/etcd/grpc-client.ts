import {
  connect,
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
} from 'node:http2';
import { createSecureContext, type SecureContext } from 'node:tls';

import { messageOf } from '../../platform/error-message.js';
import { onAbort, type Abort } from '../../platform/async/abort.js';

/** Certificates for connections to `https:` endpoints, in PEM. */
export interface EtcdTls {
  /** The authorities that sign the certificates of the nodes. Default: those that Node trusts. */
  readonly ca?: string | readonly string[];
  /** The certificate of this client and its private key, if etcd was started with `--client-cert-auth`. */
  readonly cert?: string;
  readonly key?: string;
}

export interface GrpcCall {
  readonly url: string;
  /** The service and its method. */
  readonly path: string;
  readonly request: Uint8Array;
  readonly headers: Readonly<Record<string, string>>;
  /** If true, the request stream stays open after the request is sent, until the server ends the call. */
  readonly isEndless?: boolean;
  /** Called whenever part of the request is sent or part of the response arrives, with the number of bytes received. */
  readonly onProgress: (bytes: number) => void;
}

/** An error answer; `code` is that of https://github.com/grpc/grpc/blob/master/doc/statuscodes.md. */
export class GrpcError extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** There was no connection, so the server has received nothing. */
export class NotConnected extends Error {}

const REFUSED = 'the server needs a certificate of this client that it trusts: check tls.cert';
/** What some of Node's errors mean, by code. */
const MEANINGS: Readonly<Record<string, string>> = {
  ERR_HTTP2_ERROR: 'the answer is not HTTP/2: the URL may need https:, or a proxy before etcd does not pass HTTP/2',
  ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL: 'the server, perhaps a proxy before etcd, does not accept HTTP/2',
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: REFUSED,
  'ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE': REFUSED,
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: REFUSED,
  ERR_SSL_WRONG_VERSION_NUMBER: 'the server does not use TLS: its URL must start with http:',
};

/** A message follows a byte that says whether it is compressed, and its length in four bytes. */
const PREFIX_BYTES = 5;
/** A request is sent in parts of this size, so that its progress can be observed. */
const PART_BYTES = 2 ** 17;
/** The HTTP/2 flow-control window. Node's default, 64 KiB, slows down large responses. */
const WINDOW_BYTES = 2 ** 22;
/** The limit of what a connection buffers, in MB. Node refuses further calls at 10. */
const MEMORY_MB = 1000;
/** How long calls go on after `disconnect`, in ms. */
const LAST_CALLS_MS = 10_000;

/**
 * Calls methods over HTTP/2: https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md
 *
 * memoir has its own client because each append is one call, so the cost of a call limits throughput. etcd's JSON
 * gateway loads the etcd servers heavily, and `@grpc/grpc-js` adds dozens of packages and takes twice the processor
 * time per call.
 */
export class GrpcClient {
  readonly #secureContext: SecureContext | undefined;
  /** By URL. */
  readonly #connections = new Map<string, ClientHttp2Session>();

  /** @throws an error of OpenSSL if a certificate or the key cannot be read */
  constructor(tls?: EtcdTls) {
    if (tls === undefined) return;
    const { ca, cert, key } = tls;
    this.#secureContext = createSecureContext({
      ...(ca !== undefined && { ca: [ca].flat() }),
      ...(cert !== undefined && { cert }),
      ...(key !== undefined && { key }),
    });
  }

  /**
   * The messages of an answer.
   *
   * @throws `GrpcError`, `NotConnected`, and other errors of the connection, also when the signal aborts
   */
  async *call(call: GrpcCall, signal: Abort): AsyncGenerator<Buffer> {
    const { url, path, headers, onProgress } = call;
    // A signal that has already aborted does not call new listeners.
    if (signal.aborted) throw new NotConnected('the call was canceled');
    const stream = this.#connect(url).request({
      ':method': 'POST',
      ':path': `/${path}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...headers,
    });
    const stopListening = onAbort(signal, () => stream.close(constants.NGHTTP2_CANCEL));
    // Without a message, the answer has its status in the first headers.
    let status: IncomingHttpHeaders = {};
    stream.on('response', (received) => void (status = received));
    stream.on('trailers', (received) => void (status = received));
    stream.on('error', () => undefined); // nobody may be reading when the signal aborts
    send(stream, call);
    try {
      yield* messagesOf(stream, onProgress);
    } catch (error) {
      throw explained(error as Error);
    } finally {
      stopListening();
      stream.close(constants.NGHTTP2_CANCEL);
    }
    checkStatus(status);
  }

  /** Makes later calls use a new connection: the present one may be cut off. Its other calls may still be answered. */
  disconnect(url: string): void {
    const connection = this.#connections.get(url);
    this.#connections.delete(url);
    // Uses `destroy`, because `close` keeps the socket until the server closes it, too.
    if (connection !== undefined) setTimeout(() => connection.destroy(), LAST_CALLS_MS).unref();
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.destroy();
  }

  #connect(url: string): ClientHttp2Session {
    const present = this.#connections.get(url);
    if (present !== undefined && !present.closed && !present.destroyed) return present;
    const connection = connect(url, {
      ...(this.#secureContext !== undefined && { secureContext: this.#secureContext }),
      settings: { initialWindowSize: WINDOW_BYTES },
      maxSessionMemory: MEMORY_MB,
    });
    connection.on('error', () => undefined); // its calls fail, too
    connection.on('connect', () => connection.setLocalWindowSize(WINDOW_BYTES));
    // The connection need not keep the process alive: each pending call has a timer that does.
    connection.unref();
    this.#connections.set(url, connection);
    return connection;
  }
}

function send(stream: ClientHttp2Stream, { request, isEndless, onProgress }: GrpcCall): void {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(request.length, 1);
  const write = (bytes: Buffer): void => {
    if (bytes.length <= PART_BYTES) return void (isEndless === true ? stream.write(bytes) : stream.end(bytes));
    stream.write(bytes.subarray(0, PART_BYTES), () => {
      if (stream.closed) return;
      onProgress(0);
      write(bytes.subarray(PART_BYTES));
    });
  };
  write(Buffer.concat([prefix, request]));
}

/** @throws `GrpcError`, or another error if there is no status */
function checkStatus({ ':status': http, 'grpc-status': code, 'grpc-message': message }: IncomingHttpHeaders): void {
  if (code === '0') return;
  if (code !== undefined) throw new GrpcError(Number(code), decoded(String(message ?? `gRPC status ${Number(code)}`)));
  const closed = 'the connection was closed; if the server uses TLS, its URL must start with https:';
  throw new Error(http === undefined ? closed : `HTTP status ${Number(http)} without a status of gRPC`);
}

/** Decodes percent-encoding. Returns an invalid text unchanged, as the gRPC protocol requires. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** An error that says what was wrong with the connection. */
function explained(error: NodeJS.ErrnoException): Error {
  // Node fails unsent requests with this code, and puts the reason in `cause`. See `closeSession` in
  // https://github.com/nodejs/node/blob/v20.x/lib/internal/http2/core.js.
  if (error.code !== 'ERR_HTTP2_STREAM_CANCEL') return new Error(meaningOf(error), { cause: error });
  const cause = (error.cause as Error | undefined) ?? error;
  return new NotConnected(meaningOf(cause), { cause });
}

function meaningOf(error: NodeJS.ErrnoException): string {
  return MEANINGS[error.code ?? ''] ?? messageOf(error);
}

async function* messagesOf(chunks: AsyncIterable<Buffer>, onProgress: GrpcCall['onProgress']): AsyncGenerator<Buffer> {
  let received: Buffer[] = [];
  let size = 0;
  let needed = PREFIX_BYTES;
  for await (const chunk of chunks) {
    onProgress(chunk.length);
    received.push(chunk);
    size += chunk.length;
    while (size >= needed) {
      const bytes = received.length === 1 ? received[0]! : Buffer.concat(received);
      const end = PREFIX_BYTES + bytes.readUInt32BE(1);
      if (size >= end) yield bytes.subarray(PREFIX_BYTES, end);
      received = [size >= end ? bytes.subarray(end) : bytes];
      needed = size >= end ? PREFIX_BYTES : end;
      size = received[0]!.length;
    }
  }
}

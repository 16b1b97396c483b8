import { BodyBuffer, type Chunk, type Incoming, type Respond } from './exchange.js';

/** Answers a `Request` with a `Response`. */
export async function respondToFetch(respond: Respond, request: Request, source: unknown): Promise<Response> {
  const { status, headers, body } = await respond(incomingOf(request, source));
  if (typeof body !== 'string') return new Response(readableOf(body), { status, headers });
  return new Response(body === '' ? null : body, { status, headers });
}

function incomingOf(request: Request, source: unknown): Incoming {
  const { pathname, search } = new URL(request.url);
  return {
    head: request,
    source,
    target: pathname + search,
    header: (name) => request.headers.get(name) ?? undefined,
    readBody: (bytesMax) => readBody(request, new BodyBuffer(bytesMax)),
    onDisconnect(listener) {
      if (request.signal.aborted) listener();
      else request.signal.addEventListener('abort', listener, { once: true });
    },
  };
}

async function readBody({ body }: Request, buffer: BodyBuffer): Promise<Uint8Array | undefined> {
  if (body === null) return buffer.bytes();
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    // Cancelling makes some hosts close the connection before the answer is sent.
    if (!buffer.add(read.value)) return undefined;
  }
  return buffer.bytes();
}

function readableOf(body: AsyncIterable<Chunk>): ReadableStream<Uint8Array> {
  const chunks = body[Symbol.asyncIterator]();
  const encoder = new TextEncoder();
  let isCancelled = false;
  const source = {
    async pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
      const next = await chunks.next();
      if (isCancelled) return;
      if (next.done === true) controller.close();
      else controller.enqueue(typeof next.value === 'string' ? encoder.encode(next.value) : next.value);
    },
    async cancel(): Promise<void> {
      isCancelled = true;
      await chunks.return?.();
    },
  };
  return new ReadableStream(source, { highWaterMark: 0 });
}

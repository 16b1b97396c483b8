import { MemoirError } from '../../../core/facade.js';
import type { Delivery } from '../delivery.js';
import type { Chunk, Incoming } from './exchange.js';
import type { Respond } from './outgoing.js';

const encoder = new TextEncoder();

/** Answers a `Request` with a `Response`. */
export async function respondToFetch(respond: Respond, request: Request, source: unknown): Promise<Response> {
  checkRequest(request);
  const incoming = incomingOf(request, source);
  const { status, headers, body, delivery } = await respond(incoming);
  if (typeof body === 'object') {
    incoming.onDisconnect(() => delivery.end());
    return new Response(readableOf(body, delivery), { status, headers });
  }
  // A short answer counts as read, because a caller may look only at its status.
  delivery.end();
  return new Response(body === '' ? null : body, { status, headers });
}

/** This check avoids `instanceof`: some frameworks have a `Request` class of their own. */
function checkRequest(request: Partial<Request> | undefined): void {
  if (typeof request?.headers?.get === 'function') return;
  throw new MemoirError(
    'OptionInvalid',
    'the handler of serve takes a Request of the Fetch API. For node:http or Express, import nodeHandler from ' +
      "'memoir/server/node', and write createServer(nodeHandler(handler)) or app.use(nodeHandler(handler))",
  );
}

function incomingOf(request: Request, source: unknown): Incoming {
  const { pathname, search } = new URL(request.url);
  return {
    head: request,
    source,
    target: pathname + search,
    header: (name) => request.headers.get(name) ?? undefined,
    readBody: (take) => readBody(request, take),
    onDisconnect(listener) {
      if (request.signal.aborted) listener();
      else request.signal.addEventListener('abort', listener, { once: true });
    },
  };
}

async function readBody({ body }: Request, take: (chunk: Uint8Array) => boolean): Promise<undefined> {
  if (body === null) return;
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    // Stop without cancelling the reader: some hosts would close the connection before the answer is sent.
    if (!take(read.value)) return;
  }
}

function readableOf(body: AsyncIterator<Chunk>, delivery: Delivery): ReadableStream<Uint8Array> {
  let isOver = false;
  const source = {
    start(controller: ReadableStreamDefaultController<Uint8Array>): void {
      delivery.cutOff = (reason) => {
        isOver = true;
        controller.error(reason);
      };
    },
    async pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
      const chunk = await delivery.read(body);
      if (isOver) return;
      if (chunk !== undefined) return controller.enqueue(typeof chunk === 'string' ? encoder.encode(chunk) : chunk);
      delivery.end();
      controller.close();
    },
    cancel(): void {
      isOver = true;
      delivery.end();
    },
  };
  return new ReadableStream(source, { highWaterMark: 0 });
}

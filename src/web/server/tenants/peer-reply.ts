import { RETURNED_HEADERS } from '../forwarding/forwarded-answer.js';
import type { Reply } from '../http/exchange.js';
import { outputReply } from '../http/output-reply.js';
import type { PeerResponse } from './peer-call.js';
import { NDJSON, SSE, streamReply, type StreamFormat } from '../reads/stream-formats.js';
import type { RequestContext } from '../request-context.js';
import { Output } from '../resources/output.js';
import { movedError } from './store-problems.js';

/** Undefined unless the answer is a stream. */
export function streamFormatOf({ statusCode, headers }: PeerResponse): StreamFormat | undefined {
  if (statusCode !== 200 || 'content-length' in headers) return undefined;
  return [NDJSON, SSE].find(({ type }) => headers['content-type']?.startsWith(type));
}

/** Passes a stream on, at the pace of the client. */
export function relayStream(response: PeerResponse, format: StreamFormat): Reply {
  let lastTwo = '\n\n';
  async function* chunks(): AsyncIterable<Uint8Array> {
    try {
      for await (const chunk of response as AsyncIterable<Uint8Array>) {
        lastTwo = (lastTwo + String.fromCodePoint(...chunk.subarray(-2))).slice(-2);
        yield chunk;
      }
    } catch {
      throw movedError();
    }
  }
  const reply = streamReply(format, chunks());
  // The network can cut an event after its id, and an error message must not complete that event.
  return format === SSE ? { ...reply, lastChunk: (problem) => reply.lastChunk!(problem, lastTwo !== '\n\n') } : reply;
}

/** Buffers a whole answer, charged to the user, so that the request can be retried if the answer breaks off. */
export async function readAnswer(response: PeerResponse, context: RequestContext): Promise<Reply> {
  const output = new Output(context.charge());
  try {
    for await (const text of response.setEncoding('utf8') as AsyncIterable<string>) output.write(text);
  } catch (error) {
    output.charge.release();
    throw error;
  }
  const { headers, body } = outputReply(output);
  const returned = Object.entries(response.headers).filter(([name]) => RETURNED_HEADERS.includes(name));
  return { status: response.statusCode!, headers: { ...headers, ...(Object.fromEntries(returned) as object) }, body };
}

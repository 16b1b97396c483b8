import { platform, type Position } from '../../../core/facade.js';
import type { Query, QueryPage } from '../../../query/facade.js';
import type { HistoryRequest, HistoryResponse } from '../../protocol/history.js';
import { readWire, toWire } from '../../protocol/wire-values.js';
import type { ClientDefinitions } from './client-definitions.js';
import type { ServerQueryOptions } from '../client-types.js';
import { isOlder } from '../local/server-state.js';
import { serverIsBehind } from './transport.js';

/** The delays before retrying a request that a lagging server process has answered with an old state, in ms. */
const WAITS_MS = [50, 150, 400, 1400];

interface QueryResponse {
  /** A stub in a test may lack it. */
  readonly position?: Position;
  readonly result: unknown;
  readonly next?: string;
  readonly previous?: string;
}

/** One-off reads from the server. They never return an older state than the client has already seen. */
export class ServerReads {
  readonly #definitions: ClientDefinitions;
  #newest: Position | undefined;

  constructor(definitions: ClientDefinitions) {
    this.#definitions = definitions;
  }

  /** Records a position that the server has reported for its current state. */
  see(position: Position, isRewound = false): void {
    if (isRewound || !isOlder(position, this.#newest)) this.#newest = position;
  }

  async page({ data }: Query, { at, signal }: ServerQueryOptions): Promise<QueryPage<unknown>> {
    const body = { query: data, at: toWire(at) };
    const { result, next, previous } = await (at === undefined
      ? this.#readPresent<QueryResponse>('query', body, signal)
      : this.#read<QueryResponse>('query', body, signal));
    return { rows: result, ...(next !== undefined && { next }), ...(previous !== undefined && { previous }) };
  }

  history(request: HistoryRequest, signal: AbortSignal): Promise<HistoryResponse> {
    return this.#readPresent('history', { ...request, key: toWire(request.key) }, signal);
  }

  async #readPresent<A extends { position?: Position }>(path: string, body: object, signal?: AbortSignal): Promise<A> {
    const seen = this.#newest;
    for (let tries = 0; ; tries++) {
      const answer = await this.#read<A>(path, body, signal);
      if (answer.position === undefined) return answer;
      this.see(answer.position);
      if (!isOlder(answer.position, seen)) return answer;
      if (tries === WAITS_MS.length) throw serverIsBehind();
      await platform.wait(WAITS_MS[tries]!, signal);
    }
  }

  async #read<A>(path: string, body: object, signal: AbortSignal | undefined): Promise<A> {
    return readWire(JSON.parse(await (await this.#definitions.post(path, body, signal)).text())) as A;
  }
}

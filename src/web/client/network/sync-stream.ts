import type { Tables } from '../../../core/facade.js';
import type { Problem } from '../../protocol/problem.js';
import type { SyncMessage, SyncUpdate } from '../../protocol/sync.js';
import { readWire } from '../../protocol/wire-values.js';
import type { ClientDefinitions } from './client-definitions.js';
import type { ServerRows } from '../local/local-store.js';
import { SILENCE_MS_MAX } from './retry-loop.js';
import { collectRows, stateAfter, type ServerState, type Subscribed } from '../local/server-state.js';
import { needOf, ServerError } from './transport.js';

/** The net effect of the messages of a stream that the client has yet to show. */
export interface Update {
  readonly state: ServerState;
  readonly rows: ServerRows;
  /** True if `rows` replace all that the client holds. */
  readonly isWhole: boolean;
  /** Why queries have ended, by their keys. */
  readonly failures: ReadonlyMap<string, Problem>;
}

/** The answer to one request to `sync`. */
export class SyncStream {
  /** True if the server has updated the subscriptions of an open stream, instead of opening this one. */
  isChange = false;
  /** The state after all messages that were read. */
  state: ServerState | undefined;
  readonly #controller = new AbortController();
  readonly #definitions: ClientDefinitions;
  readonly #tables: Tables;
  /** The subscriptions that were asked for, by revision; for the stream's own request, by 0. */
  readonly #asked = new Map<number, readonly Subscribed[]>();
  readonly #decoder = new TextDecoder();
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  /** The beginning of a line whose end has yet to arrive. */
  #rest = '';
  /** The errors of subscriptions. Their indexes refer to the next update. */
  #errors = new Map<number, Problem>();
  #update: { rows: ServerRows; isWhole: boolean; failures: Map<string, Problem> } | undefined;
  #end: Error | undefined;

  constructor(definitions: ClientDefinitions, tables: Tables) {
    this.#definitions = definitions;
    this.#tables = tables;
  }

  /** Call before a request that may change the stream's subscriptions. */
  expect(revision: number, subscriptions: readonly Subscribed[]): void {
    this.#asked.set(revision, subscriptions);
  }

  async open(request: object, subscriptions: readonly Subscribed[]): Promise<void> {
    this.expect(0, subscriptions);
    const response = await this.#definitions.post('sync', request, this.#controller.signal);
    this.#reader = response.body!.getReader();
    if (this.#controller.signal.aborted) this.close();
  }

  /** Waits for more messages. @throws (rejects) if the stream has ended */
  async read(): Promise<void> {
    if (this.#end !== undefined) throw this.#end;
    const timer = setTimeout(this.close, SILENCE_MS_MAX);
    const { value, done } = await this.#reader!.read().finally(() => clearTimeout(timer));
    if (done) throw new Error('the stream has ended');
    const lines = this.#decoder.decode(value, { stream: true }).split('\n');
    lines[0] = this.#rest + lines[0]!;
    this.#rest = lines.pop()!;
    for (const line of lines) if (line !== '') this.#receive(readWire(JSON.parse(line)) as SyncMessage);
  }

  /** Hands out what has arrived since the last call, if anything. */
  take(): Update | undefined {
    const update = this.#update;
    this.#update = undefined;
    return update && { ...update, state: this.state! };
  }

  /** Call if the client's rows have changed since the request. @param old the rows as they were then */
  rebase(old: ServerRows): void {
    const update = this.#update!;
    if (!update.isWhole && old.size > 0) update.rows = new Map([...old, ...update.rows]);
  }

  readonly close = (): void => {
    this.#controller.abort();
    this.#reader?.cancel().catch(() => undefined);
  };

  #receive(message: SyncMessage): void {
    if (message.type === 'changed') this.isChange = true;
    else if (message.type === 'state' || message.type === 'delta') this.#add(message);
    else if (message.type === 'heartbeat' && this.state !== undefined) this.#add({ ...message, type: 'delta' });
    else if (message.type === 'error') {
      // Fail the whole stream, so that the client keeps its rows. The next update would delete this query's rows.
      if (needOf(message.problem) === 'reload') throw new ServerError(message.problem);
      if (message.subscription === undefined) this.#end = new ServerError(message.problem);
      else this.#errors.set(message.subscription, message.problem);
    }
  }

  #add(message: SyncUpdate): void {
    const revision = message.start?.revision ?? 0;
    const state = stateAfter(this.state, message, this.#asked.get(revision)!, this.#errors);
    for (const older of this.#asked.keys()) if (older <= revision) this.#asked.delete(older);
    if (message.start !== undefined) this.#definitions.noteStart(message.start);
    const update = (this.#update ??= { rows: new Map(), isWhole: message.type === 'state', failures: new Map() });
    collectRows(update.rows, message, this.#tables);
    for (const [index, problem] of this.#errors) update.failures.set(state.subscriptions[index]!.key, problem);
    this.#errors = new Map();
    const { digest: tables, digests } = this.#definitions;
    this.state = { ...state, tables, digests };
  }
}

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { deserialize, serialize } from 'node:v8';

import { DEFER_CONSTRAINTS, equalAsStored, MemoirError, messageOf, type DefersConstraints } from '../../core/facade.js';
import { internalsOf, SETUP, type MergePreview } from '../../store/facade.js';
import { actOnCluster, isNode, type ControlledNode, type WholeNode } from './cluster.js';
import { adminOf } from './consumers.js';
import { effectsOf, listParked, resumeEffects } from './effects.js';
import type { AnyTables, ControlAnswer, ControlRequest, KeyedRow, Reply } from './messages.js';
import { systemEndpoint } from './system-endpoint.js';

/** A store with a durable log, from `openStore`. */
export interface ControlledStore {
  readonly lineage?: string;
  readonly head: number;
  transact(body: never, options?: never): Promise<unknown>;
  undo(offset: number, options?: never): Promise<unknown>;
}

/** A store that was opened with `sync: true`. */
interface ControlledSyncStore {
  readonly lineage?: string;
  readonly head: number;
  transact(body: never, options?: never): unknown;
  undo(offset: number, options?: never): unknown;
  /** Only stores with a durable log have this method. */
  saveSnapshot(): Promise<number>;
}

/** The result of `openControlSocket`. The open socket does not keep the process alive. */
export interface ControlSocket extends AsyncDisposable {
  /** Stops taking requests. Call it before you close the store. */
  close(): Promise<void>;
}

type Undoing = ControlledStore | ControlledSyncStore | WholeNode;

type Transact = (body: (tx: unknown) => void, options: object) => unknown;

interface TableWriter extends DefersConstraints {
  get(key: unknown): unknown;
  insert(row: unknown): unknown;
  put(row: unknown): unknown;
}

/** The maximum size of a request, which holds all rows of a transaction. */
const REQUEST_BYTES_MAX = 2 ** 28;

/**
 * Lets `memoir import`, `undo` and `consumers` act through this program while it has the folder open. They reach it by
 * the socket `control.sock` in that folder, or on Windows by a named pipe. Only the same user can send requests.
 * A node takes `memoir cluster` and `consumers`, and `undo` if it is the leader. It refuses `import`.
 *
 * A store in PostgreSQL has no data folder, so create a separate folder for each such store. Pass that folder as `dir`
 * here, and as `--control` to the command line. If the log has `writers: 'many'`, you need no socket.
 *
 * @param store a store with a log in files or in PostgreSQL, or a node from `openNode`
 * @param options `dir`: its data folder; without one, any existing folder that no other socket uses
 * @returns the socket, to be closed before the store
 * @throws (rejects) `OptionInvalid`; errors of the file system
 *
 * @example
 * ```ts
 * import { mkdtempSync } from 'node:fs';
 * import { tmpdir } from 'node:os';
 * import { join } from 'node:path';
 * import * as t from 'io-ts';
 * import { openStore, table } from 'memoir';
 * import { askProgram, openControlSocket } from 'memoir/control';
 * import { fileLog } from 'memoir/log/file';
 *
 * const dir = mkdtempSync(join(tmpdir(), 'tasks-'));
 * const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * await using store = await openStore({ tables, log: fileLog({ dir }) });
 * await using control = await openControlSocket(store, { dir });
 *
 * await store.transact((tx) => tx.tasks.insert({ id: 't1' }));
 * console.log(await askProgram(dir, { kind: 'undo', offset: 1, meta: {} })); // { offset: 2, changes: 1 }
 * ```
 */
export async function openControlSocket(
  store: ControlledStore | ControlledSyncStore | ControlledNode,
  options: { readonly dir: string },
): Promise<ControlSocket> {
  const { dir } = options;
  if (typeof dir !== 'string' || dir === '')
    throw new MemoirError('OptionInvalid', 'openControlSocket needs { dir }, the data folder of the store');
  if (!isNode(store) && typeof (store as Partial<ControlledStore> | undefined)?.undo !== 'function')
    throw new MemoirError(
      'OptionInvalid',
      'openControlSocket needs a store that can be written, from openStore, or a node',
    );
  const server = createServer((request, response) => void answerRequest(store, request, response));
  const unasked = connectionsWithoutRequest(server);
  const withdraw = await systemEndpoint()
    .open(server, dir)
    .catch((error: unknown) => {
      server.close();
      throw error;
    });
  server.unref();
  const end = async (): Promise<void> => {
    await withdraw();
    // Resolves when the running requests have been answered.
    await new Promise<void>((done) => {
      server.close(() => done());
      for (const socket of unasked) socket.destroy();
    });
  };
  let ended: Promise<void> | undefined;
  const close = async (): Promise<void> => (ended ??= end());
  return { close, [Symbol.asyncDispose]: close };
}

/** The connections that have not sent a whole request. `close` must not wait for them: their process may be stopped. */
function connectionsWithoutRequest(server: Server): ReadonlySet<Socket> {
  const found = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    found.add(socket);
    socket.once('close', () => found.delete(socket));
  });
  server.on('request', (request: IncomingMessage) => request.once('end', () => found.delete(request.socket)));
  return found;
}

async function answerRequest(
  store: ControlledStore | ControlledSyncStore | ControlledNode,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  let reply: Reply;
  try {
    reply = { answer: await performRequest(store, deserialize(await readAll(request)) as ControlRequest) };
  } catch (error) {
    reply = refusal(error);
  }
  response.setHeader('connection', 'close').end(serialize(reply));
}

function refusal(error: unknown): Reply {
  if (!(error instanceof MemoirError)) return { code: 'OptionInvalid', message: messageOf(error) };
  const { code, message, reason, summary, path, table } = error;
  return {
    code,
    message,
    ...(reason !== undefined && { reason }),
    ...(summary !== undefined && { summary }),
    ...(path !== undefined && { path }),
    ...(table !== undefined && { table }),
  };
}

async function readAll(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    // Drain an oversized request, because the client reads no answer until it has sent everything.
    if (bytes <= REQUEST_BYTES_MAX) chunks.push(chunk);
  }
  if (bytes > REQUEST_BYTES_MAX)
    throw new MemoirError('BatchTooLarge', `the request has more than ${REQUEST_BYTES_MAX} bytes: send fewer rows`);
  return Buffer.concat(chunks);
}

/**
 * Performs a request on a store of this process, as its control socket would.
 *
 * @param store a store with a durable log, or a node
 * @param request what to do; see {@link ControlRequest}
 * @returns the answer that `askProgram` would get
 * @throws (rejects) the errors of the store
 *
 * @example
 * ```ts
 * import { mkdtempSync } from 'node:fs';
 * import { tmpdir } from 'node:os';
 * import { join } from 'node:path';
 * import * as t from 'io-ts';
 * import { openStore, table } from 'memoir';
 * import { performRequest } from 'memoir/control';
 * import { fileLog } from 'memoir/log/file';
 *
 * const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * await using store = await openStore({ tables, log: fileLog({ dir: mkdtempSync(join(tmpdir(), 'notes-')) }) });
 * console.log((await performRequest(store, { kind: 'ping' })).offset); // 0
 * ```
 */
export async function performRequest(
  store: ControlledStore | ControlledSyncStore | ControlledNode,
  request: ControlRequest,
): Promise<ControlAnswer> {
  const state = isNode(store) ? store.store : store;
  const unchanged = () => ({ offset: state.head, changes: 0 });
  switch (request.kind) {
    case 'ping': {
      const { lineage } = state;
      return { ...unchanged(), ...(lineage !== undefined && { lineage }), ...(isNode(store) && { isNode: true }) };
    }
    case 'cluster':
      if (!isNode(store)) throw new MemoirError('OptionInvalid', 'the program runs a store, not a node of a cluster');
      return { cluster: await actOnCluster(store as WholeNode, request), ...unchanged() };
    case 'getCodec':
      return { codec: internalsOf(state)[SETUP]?.().codec, ...unchanged() };
    case 'resumeEffects':
      return { resumed: await resumeEffects(state, request.from), ...unchanged() };
    case 'listParked':
      return { parked: listParked(store, state), ...unchanged() };
    case 'retryDelivery':
      return effectsOf(store).retry(request.key).then(unchanged);
    case 'skipDelivery':
      return effectsOf(store).skip(request.key).then(unchanged);
    case 'listConsumers':
      return { consumers: await adminOf(state).list(), ...unchanged() };
    case 'changeConsumer':
      return { report: await adminOf(state).change(request.change), ...unchanged() };
    case 'undo':
      return answerOf(await (store as Undoing).undo(request.offset, { meta: request.meta } as never));
    case 'undoWith':
      return undoWith(store as Undoing, state, request);
    case 'write': {
      const body = (tx: unknown): void => {
        const table = (tx as Readonly<Record<string, Partial<TableWriter> | undefined>>)[request.table];
        if (typeof table?.insert !== 'function')
          throw new MemoirError('OptionInvalid', `the program has no table ${request.table} to write to`);
        // The rows may refer to each other in a cycle.
        table[DEFER_CONSTRAINTS]?.();
        for (const row of request.rows) writeRow(table as TableWriter, row, request);
      };
      return answerOf(
        await (writable(store).transact as unknown as Transact).call(store, body, { meta: request.meta }),
      );
    }
    default:
      throw new MemoirError(
        'OptionInvalid',
        'the program does not know this request: it has another version of memoir',
      );
  }
}

function writable(
  store: ControlledStore | ControlledSyncStore | ControlledNode,
): ControlledStore | ControlledSyncStore {
  if (!isNode(store)) return store;
  const message = 'a node of a cluster takes no import: change its rows with a command of the program';
  throw new MemoirError('LogRefused', message, { reason: 'NodeFolder' });
}

async function undoWith(
  store: Undoing,
  state: { readonly head: number },
  { target, merge, resolve: side, keepEvents, dryRun, meta }: Extract<ControlRequest, { kind: 'undoWith' }>,
): Promise<ControlAnswer> {
  const compensate = keepEvents === true ? () => undefined : undefined;
  const options = { merge, resolve: side && (() => side), compensate, dryRun, meta };
  const result = await store.undo(target as never, options as never);
  if (dryRun !== true) return answerOf(result);
  const { changes, conflicts, resolved, violations } = result as MergePreview<AnyTables>;
  const preview = { changes, conflicts, resolved, violations: violations.map(messageOf) };
  return { offset: state.head, changes: 0, preview };
}

function answerOf(batch: unknown): ControlAnswer {
  const { offset, changes } = batch as { readonly offset: number; readonly changes: readonly unknown[] };
  return { offset, changes: changes.length };
}

function writeRow(
  writer: TableWriter,
  { key, row }: KeyedRow,
  { table, onConflict }: Extract<ControlRequest, { kind: 'write' }>,
): void {
  const existing = key === undefined ? undefined : writer.get(key);
  if (existing === undefined) writer.insert(row);
  else if (equalAsStored(existing, row) || onConflict === 'skip') return;
  else if (onConflict === 'replace') writer.put(row);
  else
    throw new MemoirError('UniqueViolation', `${table} has another row with the key ${String(key)}`, {
      table,
      key: Array.isArray(key) ? key : [key],
    });
}

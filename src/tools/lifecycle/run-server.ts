// A server stops in this order, so that work which has begun can still run commands:
// 1. It drains: new requests get 503. A supervisor asks for that first, and sends SIGTERM when it has its answers.
// 2. The running routes finish.
// 3. The store closes, which waits for subscribers and effects. The next release can now take over.
// 4. The handler closes, the last answers are sent, and the process exits, whatever else it has open.
import { once, setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

import { backoffMs, checkOptions, MemoirError, messageOf, settlesWithin } from '../../core/facade.js';
import { internalsOf, IS_REWRITING } from '../../store/facade.js';
import { openControlSocket, type ControlSocket } from '../control/control-socket.js';
import { DrainingServer } from './draining-server.js';
import { isWritable } from './health.js';
import { flushOutput, ignoreClosedOutput } from './process-output.js';
import type { RunServerOptions, ServerApp, ServerBackup } from './server-types.js';
import {
  answerPings,
  DRAIN_MS_MAX,
  isSupervised,
  RESTARTS_VARIABLE,
  standbyOptions,
  stopWithSupervisor,
  tellSupervisor,
  waitForTurn,
} from './supervisor-channel.js';
import { diskProblem } from './trial-write.js';

const LOOPBACK = '127.0.0.1';
const ON_CLOSE_MS_MAX = 5000;
/** How long a server waits for its supervisor to stop it. */
const RESTART_MS_MAX = 1000;

const ORIGINS = {
  empty: 'Began empty: the backup has no data',
  folder: 'Continued from the data folder',
  handover: 'Was handed over by the previous server',
  restore: 'Restored the backup, which may lack the last writes of the previous server',
};

const LOG_CHECK_MS = 1000;
const DISK_TRIALS = { firstMs: 1000, maxMs: 30_000 };

/**
 * Runs this process as the HTTP server of one store, alone or under `memoir supervise`. It answers health checks below
 * `/health`, and opens the control socket. On SIGINT or SIGTERM, it lets running routes and effects finish, closes the
 * store, and **exits the process**. Code after `runServer` never runs, so flush your logger in `onClose`.
 *
 * The health checks need no login. `/health` answers 503 if the log refuses writes. Use only that path as a liveness
 * probe.
 *
 * The exit code is 1 if starting or closing fails. If the log in `dir` fails, the server answers reads until the disk
 * accepts writes again. Then it also exits with 1, so run it under something that restarts it.
 *
 * It stops in these steps, also in a deploy:
 *
 * 1. The server takes no new requests, ends memoir's streams, and aborts the `signal` that `open` has received.
 * 2. Running routes get five seconds to answer, and to settle the promise that they have returned. The supervisor's
 *    handover does not wait for the rest of an answer to a GET request, unless that promise is pending.
 * 3. The store closes, and waits for running subscribers and effects. Under the supervisor or with a backup, a
 *    subscriber's backlog is left to the next process. `handler.run` works until this step ends.
 * 4. `onClose` runs for up to five seconds, if `open` has returned one. The next release does not wait for it.
 * 5. The process exits, even if it has timers or connections. The code is 1 if starting or closing has failed.
 *
 * A route that awaits an endless stream delays each stop by five seconds. End the stream when `signal` is aborted.
 *
 * After a failed write, as on a full disk, the server refuses commands, starts no effects, and keeps answering reads.
 * It tries to write and sync 4 MiB in `dir`, at intervals that grow from 1 to 30 seconds. Under the supervisor,
 * requests wait during the restart that follows.
 *
 * It closes a connection that has been idle for two minutes. Your load balancer must close it earlier.
 *
 * It runs one store from `openStore`. For a cluster or many stores, use `nodeHandler`. If you run your own HTTP server,
 * call `handler.drain` when you stop that server.
 *
 * @throws (rejects) `OptionInvalid`
 * @example
 * ```ts
 * import { openStore } from 'memoir';
 * import { fileLog } from 'memoir/log/file';
 * import { serve, sessionTables } from 'memoir/server';
 * import { runServer } from 'memoir/server/node';
 *
 * export const main = (dir: string) =>
 *   runServer({
 *     dir,
 *     async open({ standby }) {
 *       const store = await openStore({ tables: sessionTables(), log: fileLog({ dir }), standby });
 *       return { store, handler: serve(store, { commands: {}, authenticate: () => undefined }) };
 *     },
 *   });
 * ```
 */
export async function runServer<L extends ServerBackup = never>(options: RunServerOptions<L>): Promise<never> {
  checkOptions('runServer', options, ['dir', 'host', 'port', 'backup', 'open', 'onError']);
  if (typeof options.open !== 'function')
    throw new MemoirError('OptionInvalid', 'runServer needs `open`, a function that returns { store, handler }');
  ignoreClosedOutput();
  await new ServerProcess(options).run();
  await flushOutput();
  return process.exit();
}

class ServerProcess<L extends ServerBackup> {
  readonly #options: RunServerOptions<L>;
  readonly #onError: (error: unknown) => void;
  readonly #draining = new AbortController();
  readonly #stopping = new AbortController();
  readonly #stopRequested = once(this.#stopping.signal, 'abort');
  #log: L | undefined;
  #server: DrainingServer | undefined;
  #control: ControlSocket | undefined;
  /** Whether a signal must wait for the store to close. Before that, it ends the process immediately. */
  #mustClose = false;

  constructor(options: RunServerOptions<L>) {
    this.#options = options;
    this.#onError = options.onError ?? console.error;
    setMaxListeners(0, this.#draining.signal); // each of the program's streams may listen
  }

  async run(): Promise<void> {
    for (const name of ['SIGINT', 'SIGTERM'])
      process.on(name, () => (this.#mustClose ? this.#stopping.abort() : process.exit()));
    try {
      const app = await this.#open();
      await this.#serve(app).catch((error: unknown) => this.#fail(error));
      // Also after a failed start, so that the next server continues without a wait or paused effects.
      await this.#close(app);
    } catch (error) {
      const { code, reason } = error instanceof MemoirError ? error : {};
      if (reason === 'ReleaseTooOld') await tellSupervisor({ kind: 'tooOld' });
      if (code !== 'WaitAborted' || !this.#stopping.signal.aborted) this.#fail(error);
    }
  }

  async #open(): Promise<ServerApp> {
    const { signal } = this.#stopping;
    if (isSupervised()) stopWithSupervisor();
    const log = await this.#options.backup?.({ signal, onEnd: () => this.#stopping.abort() });
    if (isSupervised()) await waitForTurn();
    this.#log = log;
    this.#mustClose = log !== undefined; // only closing releases the claim
    const app = await this.#options.open({ log, standby: standbyOptions(signal), signal: this.#draining.signal });
    this.#mustClose = true;
    return app;
  }

  /** Resolves when the server is to stop. */
  async #serve(app: ServerApp): Promise<void> {
    const { dir, host = LOOPBACK, port = 3000 } = this.#options;
    const server = new DrainingServer(app, this.#log, this.#onError);
    this.#server = server;
    if (dir !== undefined) {
      console.log(describeStart(this.#log, app.store.head));
      try {
        this.#control = await openControlSocket(app.store, { dir });
      } catch (error) {
        console.error(`The server runs without a control socket: ${messageOf(error)}`);
      }
      // It rejects when the server drains.
      waitUntilRestartHelps(app.store, dir, this.#draining.signal).then(
        () => this.#restart(),
        () => {},
      );
    }
    if (isSupervised()) {
      process.on('message', (message) => message === 'drain' && this.#drain());
      answerPings(() => internalsOf(app.store)[IS_REWRITING] === true);
      const ownPort = await server.listen(LOOPBACK, 0);
      const origin = this.#log?.origin();
      const isDownloaded = origin === 'handover' || origin === 'restore';
      await tellSupervisor({ kind: 'listening', port: ownPort, lineage: app.store.lineage, isDownloaded });
    } else console.log(`Listening on http://${host}:${await server.listen(host, port)} (process ${process.pid})`);
    await this.#stopRequested;
  }

  async #restart(): Promise<void> {
    console.error('The log has failed, and its disk accepts writes again. The server exits to be restarted.');
    process.exitCode = 1;
    await tellSupervisor({ kind: 'restart' });
    if (isSupervised()) await settlesWithin(RESTART_MS_MAX, this.#stopRequested);
    this.#stopping.abort();
  }

  #drain(): void {
    this.#server?.drain();
    this.#draining.abort();
  }

  async #close({ store, handler, onClose }: ServerApp): Promise<void> {
    const fail = (error: unknown): void => this.#fail(error);
    this.#drain();
    await settlesWithin(DRAIN_MS_MAX, Promise.allSettled([this.#server?.finishRoutes(), this.#control?.close()]));
    // With a backup, this uploads the rest and releases the claim, for which the next server waits.
    await store.close({ handover: isSupervised() || this.#log !== undefined }).catch(fail);
    handler.close();
    const closed = Promise.resolve().then(onClose).catch(fail);
    await Promise.all([this.#server?.finishResponses(), settlesWithin(ON_CLOSE_MS_MAX, closed)]);
  }

  #fail(error: unknown): void {
    process.exitCode = 1;
    this.#onError(error);
  }
}

/** Says where the data came from, so that a wrong URL of the backup or a lost volume shows in the output. */
function describeStart(log: ServerBackup | undefined, head: number): string {
  if (log === undefined && head === 0) return 'Began empty: the data folder has no data';
  return `${ORIGINS[log?.origin() ?? 'folder']} (offset ${head})`;
}

/**
 * Resolves when the log has failed, and its disk accepts writes again. An earlier restart would also end the reads,
 * since opening a log writes.
 *
 * @throws (rejects) when the signal is aborted
 */
async function waitUntilRestartHelps(store: ServerApp['store'], dir: string, signal: AbortSignal): Promise<void> {
  // The backoff continues across restarts, in case the trial succeeds where the log keeps failing.
  for (let failures = Number(process.env[RESTARTS_VARIABLE] ?? 0); ; failures++) {
    while (await isWritable(store)) await sleep(LOG_CHECK_MS, undefined, { signal });
    await sleep(backoffMs(DISK_TRIALS, failures), undefined, { signal });
    const problem = await diskProblem(dir);
    if (problem !== undefined) console.error(`${problem} The server answers only reads until that changes.`);
    else if (!(await isWritable(store))) return signal.throwIfAborted();
  }
}

import { setTimeout } from 'node:timers/promises';

import type { FollowingStore, Tables } from 'memoir';
import { inspector, serveInspector, type InspectorHandler } from 'memoir/inspector';

import { failureOf } from '../error-report.js';
import { isMemoirError } from '../failure.js';
import { storedSchema } from '../data/stored-schema.js';
import type { Contents } from '../data/stored-log.js';
import type { DataOptions } from '../data/locate.js';
import { Source } from '../data/source.js';
import type { Terminal } from '../output/terminal.js';
import { sqlRunner } from '../sql/runner.js';

/** Time between two looks at the schema of the log, in ms. */
const LOOK_MS = 2000;

interface Options extends DataOptions {
  readonly port?: number;
  readonly keep?: number;
}

export async function runStudio(terminal: Terminal, data: string, options: Options): Promise<void> {
  const log = await FollowedLog.open(terminal, data, options);
  try {
    await using server = await serveInspector((request, response) => log.handler(request, response), options);
    await terminal.write(`${server.url}\n`);
    terminal.warn('memoir: open this address; it works until you press Ctrl+C');
    await log.follow(terminal.signal);
  } finally {
    await log.close();
  }
}

/**
 * Opens a log again when its program has changed the schema, since a store reads by one schema only, and when it was
 * replaced, for example by a backup.
 */
class FollowedLog {
  handler: InspectorHandler;
  readonly #terminal: Terminal;
  readonly #data: string;
  readonly #options: Options;
  #store: FollowingStore<Tables>;
  #source: Source;

  private constructor(terminal: Terminal, data: string, options: Options, opened: Opened) {
    this.#terminal = terminal;
    this.#data = data;
    this.#options = options;
    ({ handler: this.handler, store: this.#store, source: this.#source } = opened);
  }

  static async open(terminal: Terminal, data: string, options: Options): Promise<FollowedLog> {
    return new FollowedLog(terminal, data, options, await openLog(terminal, data, options));
  }

  /** Runs until the signal is aborted. */
  async follow(signal: AbortSignal): Promise<void> {
    let problem = '';
    let { head } = this.#source.summary;
    while (await hasPassed(LOOK_MS, signal)) {
      try {
        const hasChanged = schemaText(await this.#source.stored.inspect()) !== schemaText(this.#source.summary);
        if (hasChanged || (await hasEnded(this.#store))) await this.#openAgain();
        else if (this.#store.head !== head) {
          ({ head } = this.#store);
          await this.#source.updateGaps(false);
        }
        problem = '';
      } catch (error) {
        const { message } = failureOf(error);
        if (message !== problem) this.#terminal.warn(`memoir: ${message}`);
        problem = message;
      }
    }
  }

  async close(): Promise<void> {
    await this.#store.close();
  }

  async #openAgain(): Promise<void> {
    const previous = this.#store;
    const opened = await openLog(this.#terminal, this.#data, this.#options);
    ({ handler: this.handler, store: this.#store, source: this.#source } = opened);
    await previous.close();
  }
}

/** Waits. Returns false at once if the signal is aborted. */
async function hasPassed(ms: number, signal: AbortSignal): Promise<boolean> {
  return setTimeout(ms, true, { signal }).catch(() => false);
}

/** True if a store has stopped following its log. */
async function hasEnded(store: FollowingStore<Tables>): Promise<boolean> {
  const isClosed = (error: unknown): boolean => isMemoirError(error) && error.code === 'StoreClosed';
  return store.waitFor(store.head + 1, { signal: AbortSignal.abort() }).then(() => false, isClosed);
}

interface Opened {
  readonly source: Source;
  readonly handler: InspectorHandler;
  readonly store: FollowingStore<Tables>;
}

async function openLog(terminal: Terminal, data: string, options: Options): Promise<Opened> {
  const source = await Source.open(terminal, data, options);
  const store = await source.follow(options.keep);
  try {
    source.missingSteps.checkAll();
  } catch (error) {
    await store.close();
    throw error;
  }
  terminal.progress('');
  const sql = sqlRunner(source.schema.tables);
  return { source, store, handler: inspector(store, { title: source.stored.label, sql }) };
}

function schemaText({ schemas }: Contents): string {
  return JSON.stringify(storedSchema(schemas));
}

import { setTimeout } from 'node:timers/promises';

import type { FollowingStore, Tables } from 'memoir';
import { inspector, serveInspector, type InspectorHandler, type SqlRunner } from 'memoir/inspector';

import { failureOf } from '../error-report.js';
import { isMemoirError } from '../failure.js';
import { inspectFolder, storedSchema } from '../data/folder.js';
import { Source } from '../data/source.js';
import type { Terminal } from '../output/terminal.js';

/** Time between two looks at the schema of the files, in ms. */
const LOOK_MS = 2000;

interface Options {
  readonly port?: number;
  readonly keep?: number;
  readonly definitions?: string;
}

export async function runStudio(terminal: Terminal, dir: string, options: Options): Promise<void> {
  const folder = await FollowedFolder.open(terminal, dir, options);
  try {
    await using server = await serveInspector((request, response) => folder.handler(request, response), options);
    await terminal.write(`${server.url}\n`);
    terminal.warn('memoir: open this address; it works until you press Ctrl+C');
    await folder.follow(terminal.signal);
  } finally {
    await folder.close();
  }
}

/**
 * Opens a folder again when its program has changed the schema, since a store reads by one schema only, and when it was
 * replaced, for example by a backup.
 */
class FollowedFolder {
  handler: InspectorHandler;
  readonly #terminal: Terminal;
  readonly #dir: string;
  readonly #options: Options;
  #store: FollowingStore<Tables>;
  #schema: string;

  private constructor(terminal: Terminal, dir: string, options: Options, opened: Opened) {
    this.#terminal = terminal;
    this.#dir = dir;
    this.#options = options;
    ({ handler: this.handler, store: this.#store, schema: this.#schema } = opened);
  }

  static async open(terminal: Terminal, dir: string, options: Options): Promise<FollowedFolder> {
    return new FollowedFolder(terminal, dir, options, await openFolder(terminal, dir, options));
  }

  /** Runs until the signal is aborted. */
  async follow(signal: AbortSignal): Promise<void> {
    let problem = '';
    while (await hasPassed(LOOK_MS, signal)) {
      try {
        const hasChanged = schemaText(await inspectFolder(this.#dir)) !== this.#schema;
        if (hasChanged || (await hasEnded(this.#store))) await this.#openAgain();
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
    const opened = await openFolder(this.#terminal, this.#dir, this.#options);
    ({ handler: this.handler, store: this.#store, schema: this.#schema } = opened);
    await previous.close();
  }
}

/** Waits. Returns false at once if the signal is aborted. */
async function hasPassed(ms: number, signal: AbortSignal): Promise<boolean> {
  return setTimeout(ms, true, { signal }).catch(() => false);
}

/** True if a store has stopped following its folder. */
async function hasEnded(store: FollowingStore<Tables>): Promise<boolean> {
  const isClosed = (error: unknown): boolean => isMemoirError(error) && error.code === 'StoreClosed';
  return store.waitFor(store.head + 1, { signal: AbortSignal.abort() }).then(() => false, isClosed);
}

interface Opened {
  readonly handler: InspectorHandler;
  readonly store: FollowingStore<Tables>;
  /** The schemas of the files. */
  readonly schema: string;
}

async function openFolder(terminal: Terminal, dir: string, { keep, definitions }: Options): Promise<Opened> {
  const source = await Source.open(terminal, dir, definitions);
  const store = await source.follow(keep);
  terminal.progress('');
  const sql: SqlRunner = async (text, view) => {
    const { prepare } = await import('../sql/prepare.js');
    const prepared = await prepare(text, source.schema.tables);
    return { columns: prepared.columns.map(({ name }) => name), rows: prepared.rows(view) };
  };
  return { store, handler: inspector(store, { title: dir, sql }), schema: schemaText(source.summary) };
}

function schemaText(summary: Parameters<typeof storedSchema>[0]): string {
  return JSON.stringify(storedSchema(summary));
}

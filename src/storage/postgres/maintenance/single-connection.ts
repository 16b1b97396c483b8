import pg from 'pg';

import { MemoirError } from '../../../platform/errors.js';
import { SerialQueue } from '../../../platform/async/serial-queue.js';
import { AS_TEXT, type PostgresClient, type Query } from '../postgres-client.js';
import { postgresError } from '../postgres-errors.js';

/** The time limits of connecting and of a statement, in ms. */
const CONNECT_MS = 10_000;
const STATEMENT_MS = 120_000;

/** Raises the idle timeout of a transaction, since verifying a large snapshot takes time between two statements. */
export const ALLOW_PAUSES = `set local idle_in_transaction_session_timeout = '10min'`;

/**
 * Runs work on a connection of its own. Nothing is retried, and a transaction that it leaves open is rolled back.
 *
 * @throws (rejects) `LogRefused`; `OutcomeUnknown` if `commit` fails
 */
export async function withConnection<A>(connectionString: string, work: (query: Query) => Promise<A>): Promise<A> {
  const client = await connect(connectionString).catch((cause: unknown) => {
    throw postgresError(cause, false);
  });
  const query = inOrder(async (text, values = []) => {
    const results = await client.query({ text, values: [...values], rowMode: 'array', types: AS_TEXT });
    return [results].flat().at(-1)!.rows;
  });
  try {
    return await work(query);
  } finally {
    await client.end();
  }
}

/** Like `withConnection`, on a connection of a pool. Work that succeeds must end its transaction. */
export async function withPooledConnection<A>(client: PostgresClient, work: (query: Query) => Promise<A>): Promise<A> {
  try {
    return await client.attempt((query) => work(inOrder(query)), STATEMENT_MS);
  } catch (error) {
    throw error instanceof MemoirError ? error : postgresError(error, false);
  }
}

/** Serializes queries, because `pg` deprecates sending a statement while another one runs. */
function inOrder(query: Query): Query {
  const queue = new SerialQueue();
  return async (text, values) => {
    try {
      return await queue.run(() => query(text, values));
    } catch (cause) {
      throw postgresError(cause, text === 'commit');
    }
  };
}

async function connect(connectionString: string): Promise<pg.Client> {
  const client = new pg.Client({
    connectionString,
    connectionTimeoutMillis: CONNECT_MS,
    query_timeout: STATEMENT_MS,
    fallback_application_name: 'memoir',
  });
  // Ignore connection errors here: they also make the next statement fail.
  client.on('error', () => undefined);
  try {
    await client.connect();
    return client;
  } catch (error) {
    await client.end();
    throw error;
  }
}

import pg from 'pg';

import { SerialQueue } from '../../../platform/serial-queue.js';
import { AS_TEXT, type Query } from '../postgres-client.js';
import { postgresError } from '../postgres-errors.js';

/** The time limits of connecting and of a statement, in ms. */
const CONNECT_MS = 10_000;
const STATEMENT_MS = 120_000;

/** Verifying a large snapshot takes time between two statements. After this long, the client is taken to be gone. */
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
  // `pg` deprecates sending a statement while another one runs.
  const queue = new SerialQueue();
  const query: Query = async (text, values = []) => {
    try {
      const results = await queue.run(() =>
        client.query({ text, values: [...values], rowMode: 'array', types: AS_TEXT }),
      );
      return [results].flat().at(-1)!.rows;
    } catch (cause) {
      throw postgresError(cause, text === 'commit');
    }
  };
  try {
    return await work(query);
  } finally {
    await client.end();
  }
}

async function connect(connectionString: string): Promise<pg.Client> {
  const client = new pg.Client({
    connectionString,
    connectionTimeoutMillis: CONNECT_MS,
    query_timeout: STATEMENT_MS,
    fallback_application_name: 'memoir',
  });
  // The next statement fails, too.
  client.on('error', () => undefined);
  try {
    await client.connect();
    return client;
  } catch (error) {
    await client.end();
    throw error;
  }
}

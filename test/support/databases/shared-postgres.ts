import { randomUUID } from 'node:crypto';

import { inject } from 'vitest';

import { sql } from './postgres-server.js';

/**
 * Creates an empty database on the server that all integration tests share, and returns its URL. A test that kills or
 * configures the server, creates roles, or looks at all sessions starts a `PostgresServer` of its own.
 */
export async function createDatabase(): Promise<string> {
  const server = inject('postgres');
  if ('failure' in server) throw new Error(server.failure);
  const name = randomUUID();
  await sql(server.url, `create database "${name}"`);
  return new URL(name, server.url).href;
}

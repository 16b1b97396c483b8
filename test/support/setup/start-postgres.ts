import type { TestProject } from 'vitest/node';

import { PostgresServer } from '../databases/postgres-server.js';

declare module 'vitest' {
  export interface ProvidedContext {
    /** The server that the files of a run share, or why it did not start. */
    readonly postgres: { readonly url: string } | { readonly failure: string };
  }
}

/** Starts the server of `createDatabase`, once before all tests. Without PostgreSQL, only tests that use it fail. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  let server: PostgresServer | undefined;
  try {
    // Each of the files that run at the same time gets the usual 100 connections.
    server = await PostgresServer.start(['max_connections=400']);
    project.provide('postgres', { url: server.url });
  } catch (error) {
    project.provide('postgres', { failure: String(error) });
  }
  return async () => server?.stop();
}

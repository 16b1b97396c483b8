import { connect } from 'memoir/client';
import { queryOn } from 'memoir/query';

import { noteCommands, v1 } from './releases.js';

const tables = { notes: v1.tables.notes };
const ORIGIN = 'http://127.0.0.1';

export const allNotes = queryOn(tables)('notes', {});

/** A client of the first release. Like a load balancer, it sends each request to the next of some servers. */
export function connectTo(urls: () => readonly string[]) {
  let requests = 0;
  return connect({
    url: ORIGIN,
    tables,
    commands: noteCommands,
    user: { id: 'ada' },
    fetch: (url, init) => fetch(url.replace(ORIGIN, urls()[requests++ % urls().length]!), init),
    onError: () => undefined,
  });
}

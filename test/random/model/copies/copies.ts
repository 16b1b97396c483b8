// The copies of the table `contacts`. Each keeps its rows while it is stopped, and continues where it was.
import { retry, type Observable, type Subscription } from 'rxjs';
import { onTestFinished } from 'vitest';

import { projection } from '../../../../src/entries/index.js';
import { mirror } from '../../../../src/entries/mirror.js';
import { openSqliteFile } from '../../../support/mirror/sqlite-file.js';
import type { Store } from '../harness/store-types.js';
import { contactsTable } from './deployments.js';

export interface Copy {
  /** Returns the function that stops it. */
  start(): Promise<() => unknown>;
  emails(): readonly string[];
}

interface Message {
  readonly marker?: string;
  readonly position: string;
  readonly changes: readonly { readonly key: string; readonly after: unknown }[];
  ack(): void;
}

/** @param hasNames false if the store cannot keep the subscriber's position */
export function subscriber(store: Store, hasNames: boolean): Copy {
  const emails = new Set<string>();
  let position: string | null = null;
  const start = hasNames ? { name: 'search' } : { after: () => position };
  const apply = (message: Message): void => {
    if (message.marker === 'reset') emails.clear();
    for (const { key, after } of message.changes) {
      if (after === undefined) emails.delete(key);
      else emails.add(key);
    }
    ({ position } = message);
    message.ack();
  };
  const subscribe = (): Subscription => {
    const messages = store.changes({ ...start, initial: true, tables: ['contacts'] } as never);
    return (messages as unknown as Observable<Message>).pipe(retry({ delay: 10 })).subscribe(apply);
  };
  return {
    start() {
      const subscription = subscribe();
      return Promise.resolve(() => subscription.unsubscribe());
    },
    emails: () => [...emails],
  };
}

export function sqlMirror(store: Store): Copy {
  const sqlite = openSqliteFile();
  onTestFinished(() => sqlite.close());
  return {
    async start() {
      // After a cluster's erasure, a new mirror waits for the lease of the one before it.
      const running = mirror(store as never, { sqlite, tables: ['contacts'], timeoutMs: 1, onError() {} });
      await running.sync();
      return () => running.close();
    },
    emails: () => (sqlite.prepare('select email from contacts').all() as { email: string }[]).map(({ email }) => email),
  };
}

const addresses = projection({
  name: 'addresses',
  from: 'rows',
  sources: { contacts: contactsTable },
  tables: { addresses: contactsTable },
  on: {
    changes: {
      contacts: (tx, { key, after }) => void (after ? tx.addresses.put(after) : tx.addresses.delete(key)),
    },
  },
});

export function backgroundProjection(store: Store): Copy {
  let follower: unknown;
  return {
    async start() {
      const started = await store.project(addresses);
      follower = started;
      return () => started.close();
    },
    emails: () => (follower as Store).read((db) => Array.from(db['addresses']!.scan(), (row) => String(row['email']))),
  };
}

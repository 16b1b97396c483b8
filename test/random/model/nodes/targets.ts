import { concatMap, defer, retry, type Observable } from 'rxjs';

import { toDebezium, type FormatInput } from '../../../../src/entries/formats.js';
import type { MemoirError } from '../../../../src/entries/index.js';
import type { AppNode } from './releases.js';

export const SUBSCRIPTIONS = ['broker', 'search'];

interface Message {
  readonly marker?: string;
  readonly changes: readonly { readonly table: string; readonly key: string; readonly after?: unknown }[];
  ack(): void;
}

/** The process that runs the subscribers of a node. */
export interface Process {
  readonly stopped: AbortSignal;
  readonly sleep: (maxMs: number) => Promise<void>;
  readonly onError: (error: MemoirError) => void;
}

/** The services to which the subscriptions of the cluster write. */
export class Targets {
  /** The ids of the messages that the broker has received, by the id of the journal's line. */
  readonly published = new Map<unknown, Set<string>>();
  /** A copy of the counters and the leases, by `table key`. */
  readonly copy = new Map<string, unknown>();
  isBrokerDown = false;

  subscribe({ store }: AppNode, process: Process): void {
    const lines = defer(() => store.changes({ name: 'broker', from: 1, tables: ['journal'] }));
    consume(lines, process, async (message) => {
      do await process.sleep(this.isBrokerDown ? 400 : 40);
      while (this.isBrokerDown && !process.stopped.aborted);
      if (process.stopped.aborted) return;
      for (const { id, after } of toDebezium(message as unknown as FormatInput))
        this.published.set(after!['id'], new Set(this.published.get(after!['id'])).add(id));
    });
    // It writes at once: nothing can repair the late write of a former leader that then crashes.
    const rows = defer(() => store.changes({ name: 'search', tables: ['counters', 'leases'], initial: true }));
    consume(rows, process, ({ marker, changes }) => {
      if (marker === 'reset') this.copy.clear();
      for (const { table, key, after } of changes)
        if (after === undefined) this.copy.delete(`${table} ${key}`);
        else this.copy.set(`${table} ${key}`, after);
      return process.sleep(20);
    });
  }
}

function consume(messages: unknown, process: Process, write: (message: Message) => Promise<void>): void {
  const { stopped, sleep, onError } = process;
  const handle = async (message: Message): Promise<void> => {
    if (!stopped.aborted) await write(message);
    if (!stopped.aborted) message.ack();
  };
  const delay = (error: MemoirError): Promise<void> => {
    // After a restore, the broker's position is invalid until an operator moves it.
    if (!['StoreClosed', 'LineageChanged'].includes(error.code) && error.reason !== 'LeaseLost') onError(error);
    return sleep(200);
  };
  const subscription = (messages as Observable<Message>).pipe(concatMap(handle), retry({ delay })).subscribe();
  stopped.addEventListener('abort', () => subscription.unsubscribe());
}

import { connect, type ConnectOptions } from '../../../src/entries/client.js';
import { commands, queries, query, tables } from './board.js';

/** What a client tells the test. */
export type Report =
  | { readonly type: 'accepted'; readonly label: string; readonly place: number }
  | { readonly type: 'refused'; readonly label: string; readonly code: string }
  | { readonly type: 'fault'; readonly message: string };

export interface Call {
  readonly name: Exclude<keyof typeof commands, 'setUp'>;
  readonly input: { readonly label: string; readonly [field: string]: unknown };
}

export type BoardClient = ReturnType<typeof boardClient>;

/** A client in a page or in Node. It subscribes to all queries of the board, and checks each journal that it shows. */
export function boardClient(
  options: Pick<ConnectOptions<typeof tables, unknown>, 'url' | 'user' | 'headers' | 'storage'>,
  report: (report: Report) => void,
) {
  const fault = (error: unknown): void => report({ type: 'fault', message: String(error) });
  // The refusals of a closed tab's commands come here.
  const onError = (error: unknown): void => void (codeOf(error) === 'Closed' || fault(error));
  const client = connect({ ...options, tables, commands, onError });
  const confirmed: string[] = [];
  const checkJournal = (): void => {
    const labels = client.peek(queries.journal).value[0]?.labels ?? [];
    const shown = new Set(labels);
    if (shown.size < labels.length) fault(`it shows a command twice: ${labels.join(' ')}`);
    for (const label of confirmed) if (!shown.has(label)) fault(`it does not show ${label}, which is confirmed`);
  };
  for (const one of Object.values(queries)) client.live<unknown>(one).subscribe({ next: checkJournal, error: fault });
  return {
    run({ name, input }: Call): void {
      const { label } = input;
      client.run(name, input as never).then(
        (place) => {
          confirmed.push(label);
          checkJournal();
          return report({ type: 'accepted', label, place });
        },
        (error: unknown) => report({ type: 'refused', label, code: codeOf(error) }),
      );
    },
    /** What it shows, and the ids of all tickets that it holds. */
    look: () => ({
      connection: client.status.connection,
      waiting: client.status.waiting.length,
      results: Object.fromEntries(
        Object.entries(queries).map(([name, one]) => [name, client.peek<unknown>(one).value]),
      ),
      journal: client.peek(queries.journal).value[0]?.labels,
      held: client.peek(query('tickets')).value.map(({ id }) => id),
    }),
    close: () => client.close(),
  };
}

const codeOf = (error: unknown): string => (error as { code: string }).code;

import { Rejection } from 'memoir/commands';
import { useCommand, useLive, useStatus } from 'memoir/react';
import { useCallback, useEffect, useState } from 'react';

import { allMessages, board } from '../queries.ts';
import { nameOf, type DeskClient } from './agent.ts';
import type { Draft } from './answer-form.tsx';
import { Card, type Ticket } from './card.tsx';

const STATUSES = ['open', 'answered', 'closed'] as const;

/** What one agent sees. */
export function Desk({ agent, client }: { agent: string; client: DeskClient }) {
  const { connection, waiting, refused, position } = useStatus(client);
  const { value: present, isLoading } = useLive(client, board);
  // An answer gets the next number among the messages of its ticket. To show it at once, the client needs them.
  useLive(client, allMessages);

  const take = useCommand(client, 'take');
  const answer = useCommand(client, 'answer');
  const close = useCommand(client, 'close');
  const reopen = useCommand(client, 'reopen');
  const unsent = new Set(waiting.map(({ input }) => (input as { ticket: number }).ticket));

  // The desk keeps the drafts, because a card loses its state when it changes column.
  const [drafts, setDrafts] = useState<Readonly<Record<number, Draft | undefined>>>({});
  const setDraft = useCallback(
    (ticket: number, draft?: Draft) => setDrafts((all) => ({ ...all, [ticket]: draft })),
    [],
  );

  const isOffline = connection === 'offline';
  const head = position?.offset ?? 1;
  const [chosen, choose] = useState<number>();
  const offset = isOffline ? undefined : chosen;
  const past = usePastBoard(client, offset);
  const errors = [take, answer, close, reopen, past].map((one) => one.error);
  const [dismissed, dismiss] = useState<typeof errors>([]);
  // The client keeps what the server has refused, in `refused`.
  const error = errors.find((one) => one !== undefined && !(one instanceof Rejection) && !dismissed.includes(one));

  return (
    <section aria-label={nameOf(agent)} className={offset === undefined ? connection : 'past'}>
      <header>
        <span className={`avatar ${agent}`}>{nameOf(agent)[0]}</span>
        <h2>{nameOf(agent)}</h2>
        <span role="status" className={connection}>
          {connection}
          {waiting.length > 0 && `, ${waiting.length} waiting`}
        </span>
        <button onClick={() => (isOffline ? client.reconnect() : client.disconnect())}>
          {isOffline ? 'Go online' : 'Go offline'}
        </button>
      </header>
      {error && (
        <p role="alert">
          {error.message} <button onClick={() => dismiss(errors)}>OK</button>
        </p>
      )}
      {refused.map(({ id, name, input, error: rejection }) => (
        <p key={id} role="alert">
          <span>
            {explain(rejection)} {name === 'answer' && <q>{(input as { text: string }).text}</q>}
          </span>
          <button onClick={() => void client.dismiss(id)}>Dismiss</button>
        </p>
      ))}
      <div className="board" aria-busy={isLoading}>
        {STATUSES.map((status) => {
          const tickets = (past.tickets ?? present).filter((ticket) => ticket.status === status);
          return (
            <div key={status} role="group" aria-label={status} className={status}>
              <h3>
                {status} <span>{isLoading ? '…' : tickets.length}</span>
              </h3>
              {tickets.map((ticket) => (
                <Card
                  key={ticket.id}
                  ticket={ticket}
                  viewer={offset === undefined ? agent : undefined}
                  isWaiting={unsent.has(ticket.id)}
                  draft={drafts[ticket.id]}
                  onDraft={setDraft}
                  onTake={take.run}
                  onAnswer={answer.run}
                  onClose={close.run}
                  onReopen={reopen.run}
                />
              ))}
            </div>
          );
        })}
      </div>
      <label className="history">
        History
        <input
          type="range"
          min={1}
          max={head}
          value={offset ?? head}
          disabled={isOffline}
          onChange={({ target }) => choose(target.valueAsNumber < head ? target.valueAsNumber : undefined)}
        />
        <span>{offset === undefined ? 'now' : `after change ${offset} of ${head}`}</span>
      </label>
    </section>
  );
}

/** The same query on a past state, which the server has. The last answer stays until the next one arrives. */
function usePastBoard(client: DeskClient, at: number | undefined) {
  const [past, setPast] = useState<{ tickets?: readonly Ticket[]; error?: Error }>({});
  useEffect(() => {
    if (at === undefined) return setPast({});
    const request = new AbortController();
    client.query(board, { at, signal: request.signal }).then(
      (tickets) => request.signal.aborted || setPast({ tickets }),
      (error: Error) => request.signal.aborted || setPast({ tickets: [], error }),
    );
    return () => request.abort();
  }, [client, at]);
  return past;
}

function explain(error: Rejection): string {
  if (error.code !== 'Taken') return error.message;
  const { agent, ticket } = error.data as { agent: string; ticket: number };
  return `${nameOf(agent)} took #${ticket} first, so your change was taken back.`;
}

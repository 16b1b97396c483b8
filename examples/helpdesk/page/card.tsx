import type { ResultOf } from 'memoir/query';
import { memo, useState } from 'react';

import type { board } from '../queries.ts';
import { nameOf } from './agent.ts';

export type Ticket = ResultOf<typeof board>[number];
type Action<More = unknown> = (input: { ticket: number } & More) => unknown;

interface CardProps {
  readonly ticket: Ticket;
  /** The agent who can work on it. Nobody can change the past. */
  readonly viewer: string | undefined;
  readonly isWaiting: boolean;
  readonly onTake: Action;
  readonly onAnswer: Action<{ text: string }>;
  readonly onClose: Action;
  readonly onReopen: Action;
}

/** Unchanged rows stay the same objects, so `memo` renders only the cards that have changed. */
export const Card = memo(function Card({ ticket, viewer, isWaiting, ...actions }: CardProps) {
  const { id, subject, status, agent, customer, messages } = ticket;
  const [isWriting, setWriting] = useState(false);
  const isMine = agent === viewer && status !== 'closed';
  const send = (form: FormData) => {
    actions.onAnswer({ ticket: id, text: form.get('text') as string });
    setWriting(false);
  };
  return (
    <article aria-label={subject} className={isWaiting ? 'waiting' : undefined}>
      <small>
        #{id} · {customer.email}
      </small>
      <h4>{subject}</h4>
      <p>{messages[0]?.text}</p>
      {viewer && isWriting && (
        <form action={send}>
          <input
            name="text"
            aria-label="Your answer"
            placeholder="Type, then Enter"
            pattern=".*\S.*"
            required
            autoFocus
          />
        </form>
      )}
      <footer>
        {viewer && status !== 'closed' && agent === null && (
          <button onClick={() => actions.onTake({ ticket: id })}>Take</button>
        )}
        {(isMine || isWriting) && <button onClick={() => setWriting(!isWriting)}>Answer</button>}
        {isMine && <button onClick={() => actions.onClose({ ticket: id })}>Close</button>}
        {viewer && status === 'closed' && <button onClick={() => actions.onReopen({ ticket: id })}>Reopen</button>}
        {agent !== null && (
          <span className={`avatar ${agent}`} title={nameOf(agent)}>
            {nameOf(agent)[0]}
          </span>
        )}
      </footer>
    </article>
  );
});

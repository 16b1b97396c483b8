import type { ServedResultOf } from 'memoir/query';
import { memo } from 'react';

import type { board } from '../queries.ts';
import { nameOf } from './agent.ts';
import { AnswerForm, type Draft } from './answer-form.tsx';

export type Ticket = ServedResultOf<typeof board>[number];
type Action<More = unknown> = (input: { ticket: number } & More) => unknown;

interface CardProps {
  readonly ticket: Ticket;
  /** The agent who can work on it. Nobody can change the past. */
  readonly viewer: string | undefined;
  readonly isWaiting: boolean;
  readonly draft: Draft | undefined;
  readonly onDraft: (ticket: number, draft: Draft | undefined) => void;
  readonly onTake: Action;
  readonly onAnswer: Action<{ text: string }>;
  readonly onClose: Action;
  readonly onReopen: Action;
}

/** Unchanged rows stay the same objects, so `memo` renders only the cards that have changed. */
export const Card = memo(function Card({ ticket, viewer, isWaiting, draft, onDraft, ...actions }: CardProps) {
  const { id, subject, status, agent, customer, messages } = ticket;
  const isMine = agent === viewer && status !== 'closed';
  const send = ({ text }: Draft) => {
    actions.onAnswer({ ticket: id, text });
    onDraft(id, undefined);
  };
  return (
    <article aria-label={subject} className={isWaiting ? 'waiting' : undefined}>
      <small>
        #{id} · {customer?.email}
      </small>
      <h4>{subject}</h4>
      <p>{messages[0]?.text}</p>
      {viewer && draft && (
        <AnswerForm draft={draft} onChange={(next) => onDraft(id, next)} onSend={() => send(draft)} />
      )}
      <footer>
        {viewer && status !== 'closed' && agent === null && (
          <button onClick={() => actions.onTake({ ticket: id })}>Take</button>
        )}
        {viewer && (isMine || draft) && (
          <button onClick={() => onDraft(id, draft ? undefined : { text: '', caret: 0 })}>Answer</button>
        )}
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

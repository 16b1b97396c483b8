import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import {
  answer,
  assign,
  openHelpdesk,
  receive,
  type Helpdesk,
  type Mail,
} from '../../../examples/helpdesk/helpdesk.js';
import { runDemo } from '../../../examples/helpdesk/main.js';
import { tables } from '../../../examples/helpdesk/tables.js';
import { firstTickets } from '../../../examples/helpdesk/upgrades.js';
import { openStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { concurrently } from '../../support/async/concurrently.js';
import { testFolder } from '../../support/folders/temporary-folders.js';

let dir: string;
let opened: Helpdesk | undefined;
beforeEach(() => {
  dir = testFolder();
  vi.stubEnv('APP_ENV', 'development');
});
afterEach(async () => {
  await opened?.close();
  opened = undefined;
  vi.unstubAllEnvs();
});

const open = async () => {
  const sent: Mail[] = [];
  const desk = await openHelpdesk(dir, (mail) => Promise.resolve(void sent.push(mail)));
  opened = desk;
  return { desk, sent };
};

// A body uses the store on purpose, in place of a concurrent caller.
describe('the helpdesk', () => {
  it('refuses to start without APP_ENV', async () => {
    vi.stubEnv('APP_ENV', undefined);
    await expect(open()).rejects.toThrow('set APP_ENV');
  });

  it('opens one ticket for a mail that arrives twice, and answers it by mail', async () => {
    const { desk, sent } = await open();
    expect(await receive(desk, 'mail 1', 'eve', 'Help', 'It burns')).toBe(1);
    expect(await receive(desk, 'mail 1', 'eve', 'Help', 'It burns')).toBeUndefined();
    expect(await receive(desk, 'mail 2', 'eve', 'More help', 'It still burns')).toBe(2);
    await desk.transact((tx) => tx.agents.insert({ id: 'ada', topics: [] }));
    await answer(desk, 'ada', 1, 'Pull the plug');
    await desk.effects.idle();
    expect(sent.map(({ subject }) => subject).toSorted()).toEqual(['#1 Help', '#2 More help', 'Re: #1 Help']);
    expect([desk.now().customers.size, desk.now().messages.count({ prefix: [1] })]).toEqual([1, 2]);
  });

  it('asks for the topic again if a ticket changes in the meantime', async () => {
    const { desk } = await open();
    await desk.transact((tx) => tx.agents.insert({ id: 'ada', topics: ['fires'] }));
    await receive(desk, 'mail 1', 'eve', 'Help', 'It burns');
    const asked: string[] = [];
    const topicOf = async (subject: string) => {
      asked.push(subject);
      if (asked.length === 1)
        await concurrently(() => desk.transact((tx) => tx.tickets.update(1, { subject: 'Fire' })));
      return subject === 'Fire' ? 'fires' : 'others';
    };
    expect(await assign(desk, 1, topicOf)).toBe('ada');
    expect(asked).toEqual(['Help', 'Fire']);
  });

  it('upgrades the ticket texts of the first release to messages', async () => {
    const { customers, agents } = tables;
    const first = await openStore({ tables: { customers, agents, tickets: firstTickets }, log: fileLog({ dir }) });
    const ticket = { id: 1, customer: 1, agent: null, subject: 'Help', status: 'open', text: 'It burns' } as const;
    await first.transact((tx) => [tx.customers.insert({ id: 1, email: 'eve' }), tx.tickets.insert(ticket)]);
    await first.close();
    const { desk } = await open();
    expect(desk.now().messages.get([1, 1])).toEqual({ ticket: 1, no: 1, by: 'customer', text: 'It burns' });
  });

  it('prints this output in the demo, and goes on where it has ended', async () => {
    const lines: string[] = [];
    await runDemo(dir, (line) => lines.push(line));
    const isMail = (line: string) => line.startsWith('mail');
    // Tickets do not wait for each other's mails.
    expect(lines.filter(isMail).toSorted()).toEqual([
      'mail to eve@example.com: #1 Printer on fire',
      'mail to eve@example.com: Re: #1 Printer on fire',
      'mail to joe@example.com: #2 Locked out',
    ]);
    expect(lines.filter((line) => !isMail(line))).toEqual([
      'the helpdesk has 0 tickets',
      'open: none',
      'open: #1 Printer on fire (nobody)',
      'the same mail once more: ignored',
      'open: #1 Printer on fire (nobody), #2 Locked out (nobody)',
      'open: #1 Printer on fire (ada), #2 Locked out (nobody)',
      'open: #1 Printer on fire (ada), #2 Locked out (bob)',
      'ada wants to answer #1: ada does',
      'bob wants to answer #1: ada does',
      'later, bob wants to answer #1: bob does',
      'open: #2 Locked out (bob)',
      'bob: 3 messages in 2 tickets',
      'open: none',
      'open: #2 Locked out (bob)',
      'history of #2: customer: open',
      'history of #2: router: open',
      'history of #2: ada: closed',
      'history of #2: ada: open',
      'assigned to zoe: ReferenceViolation',
      'open: #2 Locked out (nobody)',
      'the most tickets were open after batch 3: 2',
      'open: none',
      expect.stringMatching(/^joe is forgotten: his address is in 0 of \d files$/),
      'messages: 2 of at most 1000000 rows',
    ]);
    await runDemo(dir, (line) => lines.push(line));
    expect(lines).toContain('the helpdesk has 1 tickets');
    expect(lines).toContain('mail to joe@example.com: #4 Locked out');
  });
});

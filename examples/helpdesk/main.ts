/**
 * A helpdesk: customers send mails, agents answer them. Its data are in a folder, so it goes on where it has ended.
 *
 * `npm run example:helpdesk` runs it. Read tables.ts first, then queries.ts and helpdesk.ts. For the same
 * helpdesk in a browser, and for several companies, see server.ts.
 */
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { MemoirError, undoStacks } from 'memoir';

import { answer, assign, busiestMoment, claim, close, forget, historyOf, openHelpdesk, receive } from './helpdesk.ts';
import { openTickets, workload } from './queries.ts';

/** Runs the demo; `say` receives each line of output. */
export async function runDemo(dir: string, say: (line: string) => void): Promise<void> {
  let isDown = true;
  const desk = await openHelpdesk(dir, async ({ to, subject }) => {
    if (isDown) throw new Error('the mail server is down');
    say(`mail to ${to}: ${subject}`);
    return Promise.resolve();
  });
  say(`the helpdesk has ${desk.now().tickets.size} tickets`);
  await desk.transact((tx) => {
    tx.agents.put({ id: 'ada', topics: ['printers'] });
    tx.agents.put({ id: 'bob', topics: ['accounts'] });
  });

  // A live query prints the open tickets whenever they change.
  const board = desk.live(openTickets).subscribe((tickets) => {
    const lines = tickets.map(({ id, subject, agent }) => `#${id} ${subject} (${agent ?? 'nobody'})`);
    say(`open: ${lines.join(', ') || 'none'}`);
  });

  const mail = randomUUID();
  const printer = (await receive(desk, mail, 'eve@example.com', 'Printer on fire', 'Please hurry!'))!;
  const again = await receive(desk, mail, 'eve@example.com', 'Printer on fire', 'Please hurry!');
  say(`the same mail once more: ${again === undefined ? 'ignored' : again}`);
  const account = (await receive(desk, randomUUID(), 'joe@example.com', 'Locked out', 'I forgot my password.'))!;

  // The mail server was down, which has stopped nobody. What was due is sent now.
  isDown = false;
  await desk.effects.idle();

  const topicOf = (subject: string) => Promise.resolve(subject.includes('Printer') ? 'printers' : 'accounts');
  for (const ticket of [printer, account]) await assign(desk, ticket, topicOf);
  for (const agent of ['ada', 'bob'])
    say(`${agent} wants to answer #${printer}: ${await claim(desk, agent, printer)} does`);
  // A claim ends by itself. Ada renews hers for only 10 ms, so that the demo need not wait for ten minutes.
  await claim(desk, 'ada', printer, 10);
  await sleep(20);
  say(`later, bob wants to answer #${printer}: ${await claim(desk, 'bob', printer)} does`);
  await answer(desk, 'bob', printer, 'Pull the plug.');
  await desk.effects.idle();

  for (const { agent, tickets, messages } of desk.read(workload))
    say(`${agent ?? 'nobody'}: ${messages} messages in ${tickets} tickets`);

  // Ada closes the wrong ticket, and undoes that. Each user has a stack of their own, which survives a restart.
  await close(desk, 'ada', account);
  await undoStacks(desk).undo('ada');
  for (const line of await historyOf(desk, account)) say(`history of #${account}: ${line}`);

  // The compiler checks names and types, and the store checks references.
  try {
    await desk.transact((tx) => tx.tickets.update(account, { agent: 'zoe' }));
  } catch (error) {
    if (error instanceof MemoirError) say(`assigned to zoe: ${error.reason}`);
  }
  await desk.transact((tx) => tx.agents.delete('bob')); // his tickets are now nobody's
  const { open, offset } = await busiestMoment(desk);
  say(`the most tickets were open after batch ${offset}: ${open}`);

  await forget(desk, 'joe@example.com');
  const files = readdirSync(dir).filter((name) => statSync(join(dir, name)).isFile());
  const traces = files.filter((name) => readFileSync(join(dir, name)).includes('joe@example.com'));
  say(`joe is forgotten: his address is in ${traces.length} of ${files.length} files`);

  for (const { table, actual, limit } of desk.stats().limits) say(`${table}: ${actual} of at most ${limit} rows`);
  board.unsubscribe();
  await desk.close();
}

if (process.argv[1]?.endsWith('helpdesk/main.ts') === true) {
  const dir = process.argv[2] ?? join(tmpdir(), 'memoir-helpdesk');
  await runDemo(dir, (line) => console.log(line));
  console.log(`\nThe data are in ${dir}. Run it again, or look at them: npm run -s cli -- studio ${dir}`);
}

import { connect } from 'memoir/client';
import type { Locator } from 'playwright';
import { expect, it, onTestFinished, vi } from 'vitest';

import { commands } from '../../../examples/helpdesk/commands.js';
import { board } from '../../../examples/helpdesk/queries.js';
import { startHelpdesk } from '../../../examples/helpdesk/server.js';
import { tables } from '../../../examples/helpdesk/tables.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { openPages } from '../../support/network/chromium-pages.js';

const click = (within: Locator, name: string) => within.getByRole('button', { name }).click();
const card = (desk: Locator, status: string, subject: string) =>
  desk.getByRole('group', { name: status }).getByRole('article', { name: subject });

async function start() {
  vi.stubEnv('APP_ENV', 'development');
  onTestFinished(() => void vi.unstubAllEnvs());
  const dir = testFolder();
  const mails: string[] = [];
  const { url, stop } = await startHelpdesk(dir, 0, ({ text }) => Promise.resolve(void mails.push(text)));
  onTestFinished(() => stop());
  return { url, mails };
}

it("lets an agent work offline, reverts edits that conflict with another agent's, and shows history", async () => {
  const { url, mails } = await start();
  const [page] = await openPages(url);
  const [ada, bob] = [page!.getByRole('region', { name: 'Ada' }), page!.getByRole('region', { name: 'Bob' })];

  await card(bob, 'open', 'Printer on fire').waitFor();
  await click(bob, 'Go offline');
  await click(card(bob, 'open', 'Printer on fire'), 'Take');
  await click(card(bob, 'open', 'Export to CSV'), 'Take');
  await click(card(bob, 'open', 'Export to CSV'), 'Answer');
  await bob.getByLabel('Your answer').fill('Under <File>.');
  await bob.getByLabel('Your answer').press('Enter');
  await card(bob, 'answered', 'Export to CSV').getByText('Under <File>.').waitFor();
  await bob.getByText('offline, 3 waiting').waitFor();
  await click(card(ada, 'open', 'Printer on fire'), 'Take');
  await card(ada, 'open', 'Printer on fire').getByTitle('Ada').waitFor();
  await ada.getByText('online', { exact: true }).waitFor();
  expect(await card(ada, 'open', 'Export to CSV').count()).toBe(1);

  await click(bob, 'Go online');
  await bob.getByText('Ada took #4 first').waitFor();
  await card(bob, 'open', 'Printer on fire').getByTitle('Ada').waitFor();
  await card(ada, 'answered', 'Export to CSV').waitFor();
  await expect.poll(() => mails.filter((text) => text === 'Under <File>.')).toHaveLength(1);

  await ada.getByRole('slider').fill('3');
  await expect.poll(() => ada.locator('h4').allTextContents()).toEqual(['Invoice sent twice']);
  await ada.getByRole('slider').press('End');
  await card(ada, 'closed', 'Invoice sent twice').waitFor();
});

it('keeps a refused answer through reloads, until its agent dismisses it', async () => {
  const { url } = await start();
  const [page] = await openPages(url);
  const [ada, bob] = [page!.getByRole('region', { name: 'Ada' }), page!.getByRole('region', { name: 'Bob' })];
  await card(bob, 'open', 'Printer on fire').waitFor();
  await click(bob, 'Go offline');
  await click(card(bob, 'open', 'Printer on fire'), 'Take');
  await click(card(bob, 'open', 'Printer on fire'), 'Answer');
  for (const text of ['   ', 'Use the blanket.']) {
    await bob.getByLabel('Your answer').fill(text);
    await bob.getByLabel('Your answer').press('Enter');
  }
  await bob.getByText('offline, 2 waiting').waitFor();
  await click(card(ada, 'open', 'Printer on fire'), 'Take');
  await card(ada, 'open', 'Printer on fire').getByTitle('Ada').waitFor();
  await ada.getByText('online', { exact: true }).waitFor();

  const refusal = bob.getByRole('alert').filter({ hasText: 'Use the blanket.' });
  for (const _ of ['refused after the reload', 'refused before it']) {
    await page!.reload();
    await refusal.getByText('Ada took #4 first').waitFor();
  }
  await click(refusal, 'Dismiss');
  await refusal.waitFor({ state: 'detached' });
  expect(await bob.getByRole('alert').count()).toBe(1);
});

it('keeps a half-typed answer, its focus and its caret when the card changes column', async () => {
  const { url } = await start();
  const [page] = await openPages(url);
  const bob = page!.getByRole('region', { name: 'Bob' });
  const agent = { user: { id: 'bob' }, headers: { 'x-agent': 'bob' } };
  using otherTab = connect({ url: `${url}/api`, store: 'acme', tables, commands, ...agent });
  const answerIn = (status: string) => card(bob, status, 'Locked out').getByLabel('Your answer');
  await click(card(bob, 'answered', 'Locked out'), 'Answer');
  await page!.keyboard.type('Try ain');
  for (const _ of 'ain') await page!.keyboard.press('ArrowLeft');
  await page!.keyboard.type('a');

  await otherTab.run('reopen', { ticket: 2 });
  await answerIn('open').waitFor();
  await page!.keyboard.type('g');
  expect(await answerIn('open').inputValue()).toBe('Try again');

  // A look at the past keeps the answer, and a card that moves does not take the focus from another control.
  await bob.getByRole('slider').press('Home');
  await bob.getByLabel('Your answer').waitFor({ state: 'detached' });
  await bob.getByRole('slider').press('End');
  await otherTab.run('close', { ticket: 2 });
  await answerIn('closed').waitFor();
  expect(await bob.locator('[type=range]:focus').count()).toBe(1);

  await answerIn('closed').press('Enter');
  await card(bob, 'answered', 'Locked out').getByText('Try again').waitFor();
  expect(await bob.getByLabel('Your answer').count()).toBe(0);
});

it('refuses an answer that has only spaces', async () => {
  const { url } = await start();
  const agent = { user: { id: 'bob' }, headers: { 'x-agent': 'bob' } };
  using bob = connect({ url: `${url}/api`, store: 'acme', tables, commands, ...agent });
  await expect(bob.run('answer', { ticket: 4, text: ' \n ' })).rejects.toMatchObject({ code: 'Empty' });
});

it('shows the tickets of each company to its own agents only', async () => {
  const { url } = await start();
  const [page] = await openPages(url);
  const ada = page!.getByRole('region', { name: 'Ada' });
  await card(ada, 'open', 'Printer on fire').waitFor();
  await page!.getByRole('link', { name: 'Globex' }).click();
  await click(card(page!.getByRole('region', { name: 'Cleo' }), 'open', 'Parcel is late'), 'Take');
  await card(ada, 'open', 'Parcel is late').getByTitle('Cleo').waitFor();
  expect(await ada.locator('h4').allTextContents()).toEqual(['Wrong colour', 'Parcel is late']);

  using bob = connect({
    url: `${url}/api`,
    store: 'globex',
    tables,
    user: { id: 'bob' },
    headers: { 'x-agent': 'bob' },
  });
  await expect(bob.query(board)).rejects.toMatchObject({ problem: { status: 403 } });
});

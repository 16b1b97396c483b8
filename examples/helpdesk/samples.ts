import { hire, type Companies } from './companies.ts';
import { answer, close, receive, type Helpdesk } from './helpdesk.ts';

/** Adds two companies. Ada works for both. */
export async function addSamples(companies: Companies): Promise<void> {
  await hire(companies, 'acme', 'ada', ['printers']);
  await hire(companies, 'acme', 'bob', ['accounts']);
  await hire(companies, 'globex', 'ada', ['orders']);
  await hire(companies, 'globex', 'cleo', ['parcels']);
  await companies.directory.effects.idle();

  await companies.desks.use('acme', async (desk) => {
    const invoice = await mail(desk, 'mia', 'Invoice sent twice', 'Do I have to pay both?');
    const locked = await mail(desk, 'joe', 'Locked out', 'I forgot my password.');
    await answer(desk, 'bob', invoice, 'Only one. Sorry about that!');
    const toner = await mail(desk, 'kim', 'Pages are blank', 'Since this morning.');
    await close(desk, 'bob', invoice);
    await answer(desk, 'bob', locked, 'A new link is on its way.');
    await mail(desk, 'eve', 'Printer on fire', 'Please hurry!');
    await answer(desk, 'ada', toner, 'Is the tape still on the toner?');
    await mail(desk, 'sam', 'Export to CSV', 'Where is the button?');
    await mail(desk, 'lou', 'Change of address', 'We move on Monday.');
  });
  await companies.desks.use('globex', async (desk) => {
    await mail(desk, 'max', 'Parcel is late', 'It was due on Friday.');
    await mail(desk, 'eve', 'Wrong colour', 'I ordered the blue one.');
  });
}

async function mail(desk: Helpdesk, from: string, subject: string, text: string): Promise<number> {
  return (await receive(desk, subject, `${from}@example.com`, subject, text))!;
}

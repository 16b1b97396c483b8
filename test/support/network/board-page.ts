/** The script of the page. The test provides `report`, and calls `board` and `stored`. */
import { answerTo, IndexedDb } from '../../../src/platform/browser/indexed-db.js';
import { boardClient, type BoardClient, type Report } from './board-client.js';

export interface BoardWindow {
  readonly document: { readonly cookie: string };
  report(report: Report): void;
  board: BoardClient;
  stored(): Promise<string>;
}

const window = globalThis as unknown as BoardWindow;
const id = window.document.cookie.slice('user='.length);
window.board = boardClient({ url: '/api', user: { id }, storage: 'board' }, (report) => window.report(report));
window.stored = async () => {
  const database = await IndexedDb.open<{ commands: unknown }>(`memoir.client.["board","${id}"]`, ['commands']);
  const commands = await database.transact('readonly', (stores) => answerTo(stores.commands.getAll()));
  database.close();
  return JSON.stringify(commands);
};

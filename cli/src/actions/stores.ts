import { locateStores, type DataOptions } from '../data/locate.js';
import { LineWriter, printable, type Terminal } from '../output/terminal.js';

export async function runStores(
  terminal: Terminal,
  data: string,
  { json = false, ...options }: DataOptions & { readonly json?: boolean },
): Promise<void> {
  const stores = await locateStores(data, options);
  const lines = new LineWriter(terminal);
  for (const name of await stores.names()) await lines.line(printable(json ? JSON.stringify({ name }) : name));
  await lines.end();
}

// Opens the store in a folder, and runs each command that its parent sends.
import { addNote, openNotes } from './definitions.mjs';

let store;
const commands = {
  async open(dir, options) {
    // The parent takes the folder over, and sees the errors of the writes.
    store = await openNotes(dir, { ...options, onError() {} });
  },
  add: async (id) => (await addNote(store, id)).offset,
  /** Reads every batch, which leaves its file open. */
  async offsetsWith(text) {
    const { retainedFrom, head } = store;
    const batches = await Array.fromAsync({ length: head + 1 - retainedFrom }, (_, i) => store.batch(retainedFrom + i));
    return batches.filter(({ changes }) => JSON.stringify(changes).includes(text)).map(({ offset }) => offset);
  },
  head: () => store.head,
  close: () => store.close(),
};

async function answer([name, ...args]) {
  try {
    process.send({ value: await commands[name](...args) });
  } catch (error) {
    process.send({ code: error.code, message: error.message });
  }
}

process.on('message', (message) => void answer(message));

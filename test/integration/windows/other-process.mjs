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
  offsetsWith(text) {
    const offsets = Array.from({ length: store.head + 1 - store.floor }, (_, i) => store.floor + i);
    return offsets.filter((offset) => JSON.stringify(store.batch(offset).changes).includes(text));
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

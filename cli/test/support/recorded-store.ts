// For a module outside this package, the command would load the built memoir, while the tests run its source.

export { commands, events, tables } from '../../../test/support/servers/recorded-shop.js';

export const modulePath = import.meta.filename;

import { connect } from 'memoir/client';

import { commands, guest, tables } from './model';

/** On the server, where this module is loaded for rendering, a client with a relative URL stays idle. */
export const client = connect({ url: '/api', tables, commands, user: guest });
